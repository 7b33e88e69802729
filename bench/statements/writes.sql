-- 1 rows with keys in no order
-- before: TRUNCATE plain;
INSERT INTO plain SELECT scattered, id, amount, code, day FROM incoming;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 2 rows with three indexes
-- before: TRUNCATE indexed;
INSERT INTO indexed SELECT * FROM incoming;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM indexed;

-- 3 a column of all rows
-- before: CALL refill('plain');
UPDATE plain SET amount = amount + 1;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 4 a column that has an index
-- before: CALL refill('indexed');
UPDATE indexed SET scattered = scattered + 1;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM indexed;

-- 5 a unique column
-- before: CALL refill('indexed');
UPDATE indexed SET code = code || 'x';
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM indexed;

-- 6 primary keys
-- before: CALL refill('plain');
UPDATE plain SET id = id + 100000;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 7 rows from those of another table
-- before: CALL refill('plain');
UPDATE plain p SET amount = i.amount FROM incoming i WHERE i.scattered = p.id;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 8 half of the rows are deleted
-- before: CALL refill('plain');
DELETE FROM plain WHERE id % 2 = 0;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 9 the same with three indexes
-- before: CALL refill('indexed');
DELETE FROM indexed WHERE id % 2 = 0;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM indexed;

-- 10 rows that another table names are deleted
-- before: CALL refill('plain');
DELETE FROM plain WHERE id IN (SELECT scattered FROM incoming WHERE amount < 1000);
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 11 rows of which half are there: DO NOTHING
-- before: CALL refill('plain', '*', 50000);
INSERT INTO plain SELECT * FROM incoming ON CONFLICT DO NOTHING;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 12 the same: DO UPDATE
-- before: CALL refill('plain', '*', 50000);
INSERT INTO plain SELECT * FROM incoming ON CONFLICT (id) DO UPDATE SET amount = plain.amount + excluded.amount;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 13 the same: MERGE
-- before: CALL refill('plain', '*', 50000);
MERGE INTO plain p USING incoming i ON p.id = i.id WHEN MATCHED THEN UPDATE SET amount = p.amount + i.amount
WHEN NOT MATCHED THEN INSERT VALUES (i.id, i.scattered, i.amount, i.code, i.day);
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 14 rows go to another table
-- before: CALL refill('plain'); TRUNCATE audited;
WITH gone AS (DELETE FROM plain WHERE day < '2024-07-01' RETURNING *) INSERT INTO audited SELECT * FROM gone;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM audited;

-- 15 rows with a foreign key
-- before: CALL refill('account', 'id, code', 20000);
INSERT INTO entry SELECT id, scattered % 20000 + 1, amount FROM incoming;
-- after: SELECT count(*), sum(account) FROM entry;

-- 16 rows with a deferred foreign key to a unique text
-- before: CALL refill('owner', 'id, code');
INSERT INTO remark SELECT id, code FROM incoming;
-- after: SELECT count(*), max(owner) FROM remark;

-- 17 rows that others might refer to are deleted
-- before: CALL refill('owner', 'id, code'); CALL refill('remark', 'id, code', 50000);
DELETE FROM owner WHERE id > 50000;
-- after: SELECT count(*) FROM owner;

-- 18 the same at repeatable read
-- before: CALL refill('owner', 'id, code'); CALL refill('remark', 'id, code', 50000);
BEGIN ISOLATION LEVEL REPEATABLE READ; DELETE FROM owner WHERE id > 50000; COMMIT;
-- after: SELECT count(*) FROM owner;

-- 19 a deletion that cascades
-- before: CALL refill('account', 'id, code', 20000); CALL refill('entry', 'id, scattered % 20000 + 1, amount');
DELETE FROM account WHERE id % 2 = 0;
-- after: SELECT count(*), sum(account) FROM entry;

-- 20 an update that cascades
-- before: CALL refill('account', 'id, code', 20000); CALL refill('entry', 'id, scattered % 20000 + 1, amount');
UPDATE account SET id = -id WHERE id % 2 = 0;
-- after: SELECT count(*), sum(account) FROM entry;

-- 21 a trigger that writes down each change
-- before: CALL refill('audited', '*', 50000); TRUNCATE audit;
UPDATE audited SET amount = amount * 2;
-- after: SELECT count(*), sum(was), sum(became) FROM audit;

-- 22 rows for twelve partitions
-- before: TRUNCATE monthly;
INSERT INTO monthly SELECT * FROM incoming;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM monthly_3;

-- 23 rows that change their partition
-- before: CALL refill('monthly');
UPDATE monthly SET day = day + 31 WHERE day < '2024-07-01';
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM monthly_3;

-- 24 arrays under GIN
-- before: TRUNCATE tagged;
INSERT INTO tagged SELECT id, ARRAY[id % 7, id % 1000, scattered] FROM incoming;
-- after: SELECT count(*) FROM tagged WHERE tags @> '{3}';

-- 25 a loop that updates row by row
-- before: CALL refill('indexed');
DO $$ BEGIN FOR i IN 1..20000 LOOP UPDATE indexed SET day = day + 1 WHERE scattered = i; END LOOP; END $$;
-- after: SELECT sum(day - '2024-01-01') FROM indexed;

-- 26 a loop that inserts, and catches duplicates
-- before: TRUNCATE indexed;
DO $$ BEGIN FOR i IN 1..20000 LOOP
  BEGIN INSERT INTO indexed VALUES (i, i, 1, i % 15000); EXCEPTION WHEN unique_violation THEN END;
END LOOP; END $$;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM indexed;

-- 27 a loop that deletes a thousand rows at a time
-- before: CALL refill('indexed');
DO $$ BEGIN LOOP
  DELETE FROM indexed WHERE id IN (SELECT id FROM indexed WHERE day < '2024-07-01' ORDER BY day LIMIT 1000);
  EXIT WHEN NOT FOUND;
  COMMIT;
END LOOP; END $$;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM indexed;

-- 28 a loop that takes the first row of a queue
-- before: CALL refill('plain');
DO $$ BEGIN FOR i IN 1..5000 LOOP DELETE FROM plain WHERE id = (SELECT min(id) FROM plain); END LOOP; END $$;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 29 rows are locked
-- before: CALL refill('plain');
SELECT count(*) FROM (SELECT FROM plain FOR UPDATE) t;

-- 30 a column of all rows, at serializable
-- before: CALL refill('plain');
BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE plain SET amount = amount + 1; COMMIT;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM plain;

-- 31 a counter beside 20 KB of text
-- before: CALL refill('document', 'id, 0, (SELECT string_agg(md5(code || g), '''') FROM generate_series(1, 640) g)', 500);
UPDATE document SET seen = seen + 1;
-- after: SELECT sum(seen), sum(length(body)) FROM document;

-- 32 an index is made
-- before: CALL refill('plain'); DROP INDEX IF EXISTS by_code;
CREATE INDEX by_code ON plain (code);
-- after: DROP INDEX by_code;

-- 33 a column gets another type
-- before: CALL refill('indexed');
ALTER TABLE indexed ALTER scattered TYPE bigint;
-- after: SELECT count(*), sum(id), sum(scattered), sum(amount), max(code) FROM indexed; ALTER TABLE indexed ALTER scattered TYPE int;

-- 34 all rows are updated, after another table was emptied
-- before: CALL refill('plain');
BEGIN; TRUNCATE scratch; UPDATE plain SET amount = amount + 1; COMMIT;
-- after: SELECT count(*), sum(id), sum(amount) FROM plain;

-- 35 scans after a table was emptied 300 times
-- before: CALL refill('plain');
DO $$ BEGIN
  FOR i IN 1..300 LOOP TRUNCATE scratch; END LOOP;
  FOR i IN 1..5 LOOP INSERT INTO scratch SELECT max(scattered) FROM plain; END LOOP;
END $$;
-- after: TABLE scratch;

-- 36 rows are locked, and then taken one after another
-- before: CALL refill('plain', '*', 20000);
DO $$ BEGIN
  PERFORM FROM plain FOR SHARE;
  FOR i IN 1..3000 LOOP UPDATE plain SET amount = 0 WHERE id = (SELECT min(id) FROM plain WHERE id > i); END LOOP;
END $$;
-- after: SELECT count(*), sum(id), sum(amount) FROM plain;

-- 37 the first row of a cursor FOR UPDATE
-- before: CALL refill('plain', '*', 20000);
DO $$ DECLARE c CURSOR FOR SELECT id FROM plain ORDER BY id FOR UPDATE; n int; BEGIN FOR i IN 1..300 LOOP
  OPEN c; FETCH c INTO n; DELETE FROM plain WHERE id = n; CLOSE c;
END LOOP; END $$;
-- after: SELECT count(*), sum(id), sum(amount) FROM plain;

-- 38 an index of numbers in no order is made
-- before: CALL refill('plain'); DROP INDEX IF EXISTS by_number;
CREATE INDEX by_number ON plain (scattered);
-- after: DROP INDEX by_number;
