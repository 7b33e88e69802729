-- 1 a timestamp between two instants
SELECT sum((SELECT count(*) FROM sought WHERE made >= timestamptz '2024-01-01' + i * interval '1 day'
  AND made < timestamptz '2024-01-01 02:00' + i * interval '1 day'))
FROM generate_series(1, 200) i;

-- 2 a date between two timestamps
SELECT sum((SELECT count(*) FROM sought WHERE day BETWEEN date '2000-01-01' + i * interval '1 day'
  AND date '2000-01-03' + i * interval '1 day'))
FROM generate_series(1, 200) i;

-- 3 a real between two numbers
SELECT sum((SELECT count(*) FROM sought WHERE score BETWEEN i * 10 AND i * 10 + 2.5))
FROM generate_series(1, 200) i;

-- 4 the few that are not null
SELECT sum((SELECT count(*) FROM sought WHERE closed IS NOT NULL AND tenant <> i))
FROM generate_series(1, 100) i;

-- 5 what a regular expression begins with
DO $$ BEGIN FOR i IN 1..200 LOOP
  EXECUTE format('SELECT count(*) FROM sought WHERE code ~ %L', '^' || left(md5(i::text), 3));
END LOOP; END $$;

-- 6 a citext that is computed
SELECT sum((SELECT count(*) FROM sought WHERE mail = ('user' || i || '@example.com')::citext))
FROM generate_series(1, 200) i;

-- 7 similar names
SELECT sum((SELECT count(*) FROM sought WHERE name % translate(left(md5('a' || i), 6) || ' ' || left(md5('b' || i), 5), '0123456789', 'ghilmnorst')))
FROM generate_series(1, 20) i;

-- 8 a similar word in names
SELECT sum((SELECT count(*) FROM sought WHERE translate(left(md5('b' || i), 8), '0123456789', 'ghilmnorst') <% name))
FROM generate_series(1, 20) i;

-- 9 a regular expression within names
DO $$ BEGIN FOR i IN 1..50 LOOP
  EXECUTE format('SELECT count(*) FROM sought WHERE name ~ %L', 'abc(de|gh)' || chr(97 + i % 6));
END LOOP; END $$;

-- 10 a tenant's rows with a common tag
SELECT sum((SELECT count(*) FROM sought WHERE tenant = i AND tags @> ARRAY[i % 7]))
FROM generate_series(1, 100) i;

-- 11 points in a box
SELECT sum((SELECT count(*) FROM sought WHERE place <@ box(point(i, -i), point(i + 20, 20 - i))))
FROM generate_series(1, 200) i;

-- 12 the nearest points
SELECT sum(id) FROM generate_series(1, 200) i,
  LATERAL (SELECT id FROM sought ORDER BY place <-> point(i + 0.123, 0.4567 - i) LIMIT 10) near;

-- 13 boxes that hold a point
SELECT sum((SELECT count(*) FROM sought WHERE zone && box(point(i, i), point(i, i))))
FROM generate_series(1, 200) i;

-- 14 the network of an address
SELECT sum((SELECT count(*) FROM sought WHERE network >>= '10.0.0.0'::inet + i * 1000))
FROM generate_series(1, 200) i;

-- 15 addresses within a network
SELECT sum((SELECT count(*) FROM sought WHERE network <<= set_masklen('10.0.0.0'::inet + i * 1024, 22)))
FROM generate_series(1, 200) i;

-- 16 what is above a path
SELECT sum((SELECT count(*) FROM sought WHERE path @> ('top.b' || i % 100 || '.c' || i || '.d')::ltree))
FROM generate_series(1, 200) i;

-- 17 paths that match a pattern
SELECT sum((SELECT count(*) FROM sought WHERE path ~ ('top.b' || i || '.*')::lquery))
FROM generate_series(1, 20) i;

-- 18 ranges of decimals that hold a number
SELECT sum((SELECT count(*) FROM sought WHERE price @> i * 10.1))
FROM generate_series(1, 200) i;

-- 19 ranges that touch another
SELECT sum((SELECT count(*) FROM sought WHERE price -|- numrange(i * 10, i * 10 + 5)))
FROM generate_series(1, 100) i;

-- 20 what is booked at a time, in any room
SELECT sum((SELECT count(*) FROM booked WHERE during @> i * 90))
FROM generate_series(1, 200) i;

-- 21 bookings back to back
SELECT count(*) FROM booked a JOIN booked b ON b.room = a.room AND b.during -|- a.during WHERE a.id <= 500;

-- 22 a tenant's ranges that hold a number
SELECT sum((SELECT count(*) FROM tenanted WHERE tenant = 1 AND during @> i * 400))
FROM generate_series(1, 200) i;

-- 23 bookings within a time
SELECT sum((SELECT count(*) FROM booked WHERE room = 3 AND during <@ int4range(i * 90, i * 90 + 50)))
FROM generate_series(1, 200) i;

-- 24 ranges of a user's type
SELECT sum((SELECT count(*) FROM tenanted WHERE depth @> i * 400.1::float8))
FROM generate_series(1, 200) i;

-- 25 what is above a tenant's path
SELECT sum((SELECT count(*) FROM tenanted WHERE tenant = 1 AND path @> ('top.b' || i % 100 || '.c' || i || '.d')::ltree))
FROM generate_series(1, 200) i;

-- 26 a tenant's network of an address
SELECT sum((SELECT count(*) FROM tenanted WHERE tenant = 1 AND network >>= '10.0.0.0'::inet + i * 1000))
FROM generate_series(1, 200) i;

-- 27 a tenant's nearest points
SELECT sum(id) FROM generate_series(1, 200) i,
  LATERAL (SELECT id FROM tenanted WHERE tenant = 1 ORDER BY place <-> point(i + 0.123, 0.4567 - i) LIMIT 10) near;

-- 28 what is below any of some paths
SELECT sum((SELECT count(*) FROM sought WHERE path <@ ARRAY['top.b' || i, 'top.b7.c' || i]::ltree[]))
FROM generate_series(1, 20) i;

-- 29 what is in some folders
SELECT count(*) FROM (SELECT 'top/' || i AS folder FROM generate_series(1, 50) i) f JOIN tenanted t ON t.folder LIKE f.folder || '/%';

-- 30 short scans beside values of 6 MB
DO $$ BEGIN FOR i IN 1..300 LOOP PERFORM * FROM upload_note ORDER BY id DESC; END LOOP; END $$;

-- 31 keys of such values that are there already
DO $$ BEGIN FOR i IN 1..300 LOOP INSERT INTO upload VALUES (1 + i % 6) ON CONFLICT DO NOTHING; END LOOP; END $$;

-- 32 an OR of 300 beginnings
-- before: SELECT string_agg(format('code LIKE %L', left(md5(i::text), 4) || '%'), ' OR ') AS arms FROM generate_series(1, 300) i \gset
SELECT count(*) FROM sought WHERE :arms;

-- 33 an OR of 1,500 intervals
-- before: SELECT string_agg(format('id BETWEEN %s AND %s', i * 60, i * 60 + 3), ' OR ') AS arms FROM generate_series(1, 1500) i \gset
SELECT count(*) FROM sought WHERE :arms;

-- 34 a thousand pairs that are ruled out
-- before: SELECT string_agg(format('NOT (tenant = %s AND score = %s)', i % 500, i), ' AND ') AS parts FROM generate_series(1, 1000) i \gset
SELECT count(*) FROM sought WHERE id < 1000 AND :parts;

-- 35 a pattern of a thousand words
-- before: SELECT string_agg(left(md5('w' || i), 6), '|') AS words FROM generate_series(1, 1000) i \gset
SELECT count(*) FROM sought WHERE id <= 2000 AND code ~ :'words';

-- 36 a room's bookings at several times
DO $$ BEGIN FOR i IN 1..300 LOOP
  PERFORM count(*) FROM booked WHERE room = 3 AND during && int4multirange(int4range(i, i + 20), int4range(i + 15000, i + 15020));
END LOOP; END $$;

-- 37 the ranges before others
SELECT count(*) FROM generate_series(1, 30) i JOIN sought ON price << numrange(i, i + 1);

-- 38 the sizes of values of 6 MB
DO $$ BEGIN FOR i IN 1..300 LOOP PERFORM sum(octet_length(content)) FROM upload; END LOOP; END $$;

-- 39 upserts that leave such values alone
DO $$ BEGIN FOR i IN 1..300 LOOP
  INSERT INTO upload VALUES (1 + i % 6) ON CONFLICT (id) DO UPDATE SET content = excluded.content WHERE upload.id > 6;
END LOOP; END $$;
