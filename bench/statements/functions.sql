-- 1 a loop of a million additions
SELECT additions(1000000);

-- 2 loops within loops, with conditions
SELECT collatz(10000);

-- 3 a loop over numerics
SELECT interest(100000, 1000);

-- 4 a loop over texts and an array
SELECT letters(100000);

-- 5 a function called for each row
SELECT sum(discounted(i, 3)) FROM generate_series(1, 300000) i;

-- 6 a function in SQL for each row
SELECT sum(taxed(i)) FROM generate_series(1, 300000) i;

-- 7 a function that looks up a row, for each row
SELECT sum(price_of(i)) FROM generate_series(1, 50000) i;

-- 8 a trigger on 100,000 inserts
TRUNCATE watched;
INSERT INTO watched (id, price) SELECT i, i FROM generate_series(1, 100000) i;

-- 9 a trigger that writes for each row
DELETE FROM looked_up WHERE id > 1000000;
TRUNCATE noted;
INSERT INTO noted SELECT i, i FROM generate_series(1, 20000) i;

-- 10 an array that is filled element by element
SELECT primes(100000);

-- 11 regular expressions
SELECT count(*) FILTER (WHERE t ~* 'USER[0-9]*77@'), sum(length(regexp_replace(t, '[0-9]+', '#', 'g')))
FROM (SELECT 'user' || i || '@example.com' AS t FROM generate_series(1, 50000) i) s;

-- 12 dates and numbers by templates
SELECT count(DISTINCT to_char(timestamp '2024-01-01' + i * interval '7 minutes', 'YYYY-MM-DD')), max(to_char(i, '999G999D00'))
FROM generate_series(1, 100000) i;

-- 13 documents that are built, edited and asked
SELECT count(*), sum(length((d || '{"seen": true}') - 'name' ->> 'tags'))
FROM (SELECT jsonb_build_object('id', i, 'name', 'n' || i, 'tags', ARRAY[i % 7, i % 11]) AS d FROM generate_series(1, 50000) i OFFSET 0) s
WHERE d @? '$.tags[*] ? (@ > 5)';

-- 14 roots, logarithms and percentiles
SELECT round(sum(sqrt(i / 7.0) + ln(i / 7.0)), 6), round(stddev(i / 7.0), 6), percentile_disc(0.99) WITHIN GROUP (ORDER BY i % 999)
FROM generate_series(1, 20000) i;

-- 15 a function with its owner's rights and a path of its own
SELECT count(*) FROM generate_series(1, 20000) i WHERE is_priced(i);

-- 16 errors that are caught
SELECT count(number_or_null(CASE WHEN i % 2 = 0 THEN 'n' ELSE '' END || i)) FROM generate_series(1, 20000) i;

-- 17 a function that gives rows, for each row
SELECT sum(r.price) FROM generate_series(1, 20000) i, prices_from(i) r;

-- 18 one row of a function that is a query, for each row
SELECT count(*), sum(d.price) FROM generate_series(1, 2000) i JOIN dearer_than(i % 7) d ON d.id = i;

-- 19 an array that grows by an element in each round
SELECT collected(200000);

-- 20 a migration that asks the catalog after each of its steps
SELECT migrated(300);
