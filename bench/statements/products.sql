-- A shop's search: words, tags and filters, each with an index of its own (lib/products.py).

-- 1 a word, by an expression's index
SELECT sum(price) FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'lmhrlcb');

-- 2 two common words
SELECT sum(price) FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'dldtmmo & onhibdml');

-- 3 a rare word and a common one
SELECT sum(price) FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'hudug & eccbcure');

-- 4 any of three words
SELECT sum(price) FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'futth | lublef | ecutnoo');

-- 5 a word without another
SELECT sum(price) FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'lmhrlcb & !cmcami');

-- 6 what words begin with
SELECT sum(price) FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'tm:*');

-- 7 a phrase
SELECT sum(price) FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'tufhl <-> lcntdc');

-- 8 how many have a common word
SELECT count(*) FROM product WHERE words @@ to_tsquery('english', 'cuheriu');

-- 9 the best by rank
SELECT id FROM product, to_tsquery('english', 'lmhrlcb') q WHERE words @@ q ORDER BY ts_rank(words, q) DESC, id LIMIT 10;

-- 10 a word in titles
SELECT sum(price) FROM product WHERE words @@ to_tsquery('english', 'lmhrlcb:A');

-- 11 a page of a common word
SELECT id, title FROM product WHERE words @@ to_tsquery('english', 'cuheriu') ORDER BY id DESC LIMIT 20;

-- 12 a later page
SELECT id, title FROM product WHERE words @@ to_tsquery('english', 'emdalb') AND id < 30000 ORDER BY id DESC LIMIT 20;

-- 13 the cheapest with a common word
SELECT id, title FROM product WHERE words @@ to_tsquery('english', 'cuheriu') ORDER BY price LIMIT 20;

-- 14 the cheapest with a rare word
SELECT id, title FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'dnabu') ORDER BY price LIMIT 20;

-- 15 a seller's with a word
SELECT sum(price) FROM product WHERE seller = 7 AND to_tsvector('english', body) @@ to_tsquery('english', 'lmhrlcb');

-- 16 a word within prices
SELECT sum(size) FROM product WHERE price BETWEEN 1000 AND 4000 AND to_tsvector('english', body) @@ to_tsquery('english', 'lmhrlcb');

-- 17 a word and a tag
SELECT sum(price) FROM product WHERE tags @> '{9}' AND words @@ to_tsquery('english', 'lmhrlcb');

-- 18 three columns with an index each
SELECT sum(price) FROM product WHERE seller = 7 AND colour = 3 AND size = 5;

-- 19 two such
SELECT sum(price) FROM product WHERE colour = 3 AND size = 5;

-- 20 two lists of values
SELECT sum(price) FROM product WHERE colour IN (3, 4) AND seller IN (5, 6, 7);

-- 21 two intervals
SELECT sum(size) FROM product WHERE price BETWEEN 1000 AND 5000 AND listed BETWEEN '2024-03-01' AND '2024-03-15';

-- 22 two tags
SELECT sum(price) FROM product WHERE tags @> '{3, 40}';

-- 23 any of many tags
SELECT sum(price) FROM product WHERE tags && ARRAY(SELECT generate_series(500, 600));

-- 24 whether each tag is used
SELECT count(*) FROM generate_series(1, 50) t WHERE EXISTS (SELECT FROM product WHERE tags @> ARRAY[t]);

-- 25 the count of each tag
SELECT t, (SELECT count(*) FROM product WHERE tags @> ARRAY[t]) FROM generate_series(10, 30) t;

-- 26 traits
SELECT sum(price) FROM product WHERE traits @> '{"brand": "tufhl", "stock": true}';

-- 27 a nested trait
SELECT sum(price) FROM product WHERE traits @> '{"ship": {"days": 12}, "k7": 3}';

-- 28 a trait that is there
SELECT sum(price) FROM product WHERE traits ? 'k7';

-- 29 a part of a title
SELECT sum(price) FROM product WHERE title ILIKE '%choanlig%';

-- 30 two common parts
SELECT sum(price) FROM product WHERE title LIKE '%cuheriu eccbcure%';

-- 31 similar titles
SELECT sum(price) FROM product WHERE title % 'choanlig lomma ufhmemnf';

-- 32 a similar word
SELECT sum(price) FROM product WHERE 'eicgbeix' <% title;

-- 33 a word or a tag
SELECT sum(price) FROM product WHERE to_tsvector('english', body) @@ to_tsquery('english', 'futth') OR tags @> '{100}';

-- 34 a common word and one price
SELECT sum(size) FROM product WHERE price BETWEEN 1000 AND 3000 AND words @@ to_tsquery('english', 'cmcami');

-- 35 a tag that most have
SELECT sum(price) FROM product WHERE tags && '{1, 2, 3, 4}';
