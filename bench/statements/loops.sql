-- 1 FOR over a query, into a record
SELECT over_records();

-- 2 the same into a variable of the table's type
SELECT over_rows();

-- 3 FETCH in a loop
SELECT by_fetching();

-- 4 FOREACH
SELECT over_elements();

-- 5 fields of a row variable
SELECT setting_fields();

-- 6 CALL in a loop
SELECT calling();

-- 7 ASSERT and RAISE DEBUG
SELECT asserting();

-- 8 an array of texts that grows
SELECT gathering_texts();

-- 9 an array of rows that grows
SELECT gathering_rows();

-- 10 an array that a function's results fill
SELECT gathering_calls();

-- 11 sums in an array of numerics
SELECT summing_buckets();

-- 12 fields of an array's elements
SELECT counting_in_rows();

-- 13 a matrix
SELECT filling_a_matrix();

-- 14 SELECT INTO without LIMIT
SELECT newest_receipt();

-- 15 a polymorphic function for each row
SELECT sum(itself(id)) FROM receipt;

-- 16 RETURN QUERY of a table
SELECT count(*), sum(total) FROM all_receipts();

-- 17 the first rows of a cursor over a join
BEGIN;
DECLARE c CURSOR FOR SELECT s.id, b.name FROM receipt s JOIN patron b ON b.id = s.patron ORDER BY made;
FETCH 100 FROM c;
COMMIT;

-- 18 the first rows of a cursor that calls a function
BEGIN;
DECLARE c CURSOR FOR SELECT id, region_of(patron) FROM receipt ORDER BY id;
FETCH 100 FROM c;
COMMIT;

-- 19 all rows of a cursor, in the order of an index
BEGIN;
DECLARE c CURSOR FOR SELECT id, total FROM receipt ORDER BY note;
FETCH ALL FROM c;
COMMIT;

-- 20 a document's elements, sorted beside a member of it
SELECT body ->> 'by', item ->> 'note' FROM crate, jsonb_array_elements(body -> 'items') item ORDER BY 2;

-- 21 the beginning of a long text for each of its partners, sorted
SELECT b.name, left(p.words, 8) FROM crate p JOIN patron b ON b.id % 5 = p.id ORDER BY b.name;

-- 22 the beginning of a char(n)
SELECT count(*) FROM receipt WHERE code LIKE 'ab%';

-- 23 slices, stacks and casts of short arrays
SELECT sum(cardinality(a[2:]) + cardinality(ARRAY[a, a]) + cardinality(a::bigint[]) + cardinality(array_remove(a, 7)))
FROM (SELECT ARRAY[id, patron, 7] AS a FROM receipt OFFSET 0) s;

-- 24 CASE in a loop
SELECT choosing();

-- 25 an hstore that grows
SELECT gathering_pairs();

-- 26 many temporary tables
-- before: DISCARD TEMP;
SELECT making_tables();

-- 27 FOR over an order of time, left at once
SELECT leaving_early();

-- 28 quotients of numerics, computed with and rounded
SELECT sum(round(x * y, 2)), sum(trunc(x / 3, 4)), sum(floor(x)), sum(x::int), sum((y * 100)::numeric(38, 18)), max(y::text)
FROM (SELECT id / 7.0 AS x, total / 9973 AS y FROM receipt OFFSET 0) s;

-- 29 the elements of a jsonb variable, by number
SELECT walking_items();

-- 30 the same, by a function that is given the document
SELECT passing_items();

-- 31 short queries that look into a jsonb variable
SELECT looking_up();

-- 32 a jsonb variable is compared with an empty one
SELECT testing_for_empty();

-- 33 an hstore as a table to look into
SELECT sum((pairs -> note)::int) FROM receipt, (SELECT pairs || '' AS pairs FROM dictionary OFFSET 0) d WHERE id <= 20000;
