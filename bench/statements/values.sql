-- 1 whole rows
SELECT * FROM parcel;

-- 2 integers to a client
SELECT id, id, id, id FROM parcel;

-- 3 uuids to a client
SELECT token, token, token, token FROM parcel;

-- 4 labels of an enum to a client
SELECT state, state, state, state FROM parcel;

-- 5 numerics to a client
SELECT price, price, price, price FROM parcel;

-- 6 floats to a client
SELECT weight, weight, weight, weight FROM parcel;

-- 7 Booleans to a client
SELECT is_insured, is_insured, is_insured, is_insured FROM parcel;

-- 8 timestamps to a client
SELECT made, made, made, made FROM parcel;

-- 9 dates to a client
SELECT due, due, due, due FROM parcel;

-- 10 arrays of texts to a client
SELECT tags, tags, tags, tags FROM parcel;

-- 11 arrays of integers to a client
SELECT sizes, sizes, sizes, sizes FROM parcel;

-- 12 ranges to a client
SELECT stay, stay, stay, stay FROM parcel;

-- 13 rows as text
SELECT sum(length(p::text)) FROM parcel p;

-- 14 rows as JSON
SELECT length(json_agg(p)::text) FROM parcel p;

-- 15 COPY TO as text
\copy parcel TO '/dev/null' (FORMAT text)

-- 16 COPY TO as CSV
\copy parcel TO '/dev/null' (FORMAT csv)

-- 17 COPY TO as binary
\copy parcel TO '/dev/null' (FORMAT binary)

-- 18 COPY FROM text
-- before: TRUNCATE parcel_copy;
-- before: \copy parcel TO PROGRAM 'cat > $SCRATCH/parcel' (FORMAT text)
-- after: SELECT md5(string_agg(p::text, '' ORDER BY id)) FROM parcel_copy p;
\copy parcel_copy FROM PROGRAM 'cat $SCRATCH/parcel' (FORMAT text)

-- 19 COPY FROM CSV
-- before: TRUNCATE parcel_copy;
-- before: \copy parcel TO PROGRAM 'cat > $SCRATCH/parcel' (FORMAT csv)
-- after: SELECT md5(string_agg(p::text, '' ORDER BY id)) FROM parcel_copy p;
\copy parcel_copy FROM PROGRAM 'cat $SCRATCH/parcel' (FORMAT csv)

-- 20 COPY FROM binary
-- before: TRUNCATE parcel_copy;
-- before: \copy parcel TO PROGRAM 'cat > $SCRATCH/parcel' (FORMAT binary)
-- after: SELECT md5(string_agg(p::text, '' ORDER BY id)) FROM parcel_copy p;
\copy parcel_copy FROM PROGRAM 'cat $SCRATCH/parcel' (FORMAT binary)

-- 21 uuids from text
SELECT count(token::uuid) FROM parcel_text;

-- 22 labels from text
SELECT count(state::parcel_state) FROM parcel_text;

-- 23 floats from text
SELECT count(weight::float8) FROM parcel_text;

-- 24 Booleans from text
SELECT count(is_insured::bool) FROM parcel_text;

-- 25 times from text
SELECT count(slot::time) FROM parcel_text;

-- 26 intervals from text
SELECT count(way::interval) FROM parcel_text;

-- 27 arrays of texts from text
SELECT count(tags::text[]) FROM parcel_text;

-- 28 arrays of integers from text
SELECT count(sizes::int[]) FROM parcel_text;

-- 29 bytes from text
SELECT count(seal::bytea) FROM parcel_text;

-- 30 addresses from text
SELECT count(origin::inet) FROM parcel_text;

-- 31 ranges from text
SELECT count(stay::tstzrange) FROM parcel_text;
