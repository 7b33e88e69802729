-- What migrations and restores do (lib/migrations.py).

-- 1 a column for 500 partitions
-- before: CALL divide(500);
ALTER TABLE whole ADD note int DEFAULT 0;
-- after: DROP TABLE whole;

-- 2 a table with a check is attached
-- before: CALL divide(3); CALL remake(', CHECK (id >= 0 AND id < 1000000)');
ALTER TABLE whole ATTACH PARTITION changed FOR VALUES FROM (0) TO (1000000);
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 3 the same without
-- before: CALL divide(3); CALL remake();
ALTER TABLE whole ATTACH PARTITION changed FOR VALUES FROM (0) TO (1000000);
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 4 a partition beside a DEFAULT with a check
-- before: CALL divide(3); CALL remake(', CHECK (id < 1000000)'); ALTER TABLE whole ATTACH PARTITION changed DEFAULT;
CREATE TABLE whole_next PARTITION OF whole FOR VALUES FROM (1000000) TO (2000000);
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 5 timestamps get more digits
-- before: CALL remake();
ALTER TABLE changed ALTER made TYPE timestamp(6);
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 6 timestamps get their zone
-- before: CALL remake(); SET TimeZone = 'UTC';
ALTER TABLE changed ALTER made TYPE timestamptz;
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 7 what holds is said again
-- before: CALL remake(', CONSTRAINT positive CHECK (id > 0)');
ALTER TABLE changed ALTER id SET NOT NULL, VALIDATE CONSTRAINT positive;
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 8 a primary key is added
-- before: CALL remake();
ALTER TABLE changed ADD PRIMARY KEY (id);
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 9 a deferrable key is added
-- before: CALL remake();
ALTER TABLE changed ADD UNIQUE (id) DEFERRABLE;
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 10 two computed columns are added
-- before: CALL remake(', PRIMARY KEY (id)');
ALTER TABLE changed ADD twice bigint GENERATED ALWAYS AS (2 * id) STORED, ADD place serial;
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 11 inserts of 200 rows each
-- before: CALL remake(', PRIMARY KEY (id)', 0);
DO $$ DECLARE s text; BEGIN FOR s IN SELECT statement FROM script WHERE typed = '' LOOP EXECUTE s; END LOOP; END $$;
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 12 the same with casts, as drivers write them
-- before: CALL remake(', PRIMARY KEY (id)', 0);
DO $$ DECLARE s text; BEGIN FOR s IN SELECT statement FROM script WHERE typed <> '' LOOP EXECUTE s; END LOOP; END $$;
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 13 rows under a deferrable key
-- before: CALL remake(', UNIQUE (id) DEFERRABLE', 0);
INSERT INTO changed SELECT generate_series(1, 50000);
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 14 numbers of a sequence
-- before: DROP SEQUENCE IF EXISTS drawn; CREATE SEQUENCE drawn;
SELECT sum(nextval('drawn')) FROM generate_series(1, 300000);

-- 15 numbers are taken by the hundred
-- before: DROP SEQUENCE IF EXISTS drawn; CREATE SEQUENCE drawn;
SELECT sum(setval('drawn', nextval('drawn') + 99)) FROM generate_series(1, 5000);

-- 16 a primary key in another order than the rows'
-- before: CALL remake();
ALTER TABLE changed ADD PRIMARY KEY (code);
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 17 another type under three indexes and a foreign key
-- before: CALL remake(', up bigint DEFAULT 1 REFERENCES changed, PRIMARY KEY (id), UNIQUE (code), UNIQUE (made, code)');
ALTER TABLE changed ALTER amount TYPE float8;
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 18 a serial key is added
-- before: CALL remake();
ALTER TABLE changed ADD place bigserial PRIMARY KEY;
-- after: SELECT count(*), sum(id), max(place) FROM changed;

-- 19 a primary key is replaced
-- before: CALL remake(', PRIMARY KEY (id)');
ALTER TABLE changed DROP CONSTRAINT changed_pkey, ADD PRIMARY KEY (code, id);
-- after: SELECT count(*), sum(id), max(made) FROM changed;

-- 20 a column gets a domain
-- before: CALL remake(', PRIMARY KEY (id), UNIQUE (code)'); DROP DOMAIN IF EXISTS digest; CREATE DOMAIN digest text CHECK (length(VALUE) = 32);
ALTER TABLE changed ALTER code TYPE digest;
-- after: SELECT count(*), sum(id), max(code) FROM changed;

-- 21 a column of 500 partitions is dropped
-- before: CALL divide(500);
ALTER TABLE whole DROP code;
-- after: DROP TABLE whole;

-- 22 one is renamed
-- before: CALL divide(500);
ALTER TABLE whole RENAME code TO label;
-- after: DROP TABLE whole;
