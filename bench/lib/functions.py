"""Functions and triggers for statements/functions.sql; the statements make their own rows."""

SCHEMA = """
DROP TABLE IF EXISTS watched, noted, looked_up CASCADE;
CREATE TABLE watched (id int PRIMARY KEY, price int, changed int);
CREATE TABLE noted (id int PRIMARY KEY, price int);
CREATE TABLE looked_up (id int PRIMARY KEY, price int);

CREATE OR REPLACE FUNCTION additions(n int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE s bigint := 0;
BEGIN
  FOR i IN 1..n LOOP s := s + i; END LOOP;
  RETURN s;
END $$;

CREATE OR REPLACE FUNCTION collatz(n int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE longest int := 0; steps int; x bigint;
BEGIN
  FOR i IN 1..n LOOP
    x := i;
    steps := 0;
    WHILE x <> 1 LOOP
      IF x % 2 = 0 THEN x := x / 2; ELSE x := 3 * x + 1; END IF;
      steps := steps + 1;
    END LOOP;
    IF steps > longest THEN longest := steps; END IF;
  END LOOP;
  RETURN longest;
END $$;

CREATE OR REPLACE FUNCTION interest(years int, amount numeric) RETURNS numeric LANGUAGE plpgsql AS $$
BEGIN
  FOR i IN 1..years LOOP amount := round(amount * 1.0325, 2); END LOOP;
  RETURN amount;
END $$;

CREATE OR REPLACE FUNCTION letters(n int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE t text := ''; row_of text[] := '{}';
BEGIN
  FOR i IN 1..n LOOP
    t := right(t || chr(97 + i % 26), 20);
    row_of[i % 10 + 1] := t;
  END LOOP;
  RETURN length(array_to_string(row_of, ''));
END $$;

CREATE OR REPLACE FUNCTION primes(n int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE isnt bool[] := array_fill(false, ARRAY[n]); count bigint := 0; j int;
BEGIN
  FOR i IN 2..n LOOP
    CONTINUE WHEN isnt[i];
    count := count + 1;
    j := i + i;
    WHILE j <= n LOOP
      isnt[j] := true;
      j := j + i;
    END LOOP;
  END LOOP;
  RETURN count;
END $$;

CREATE OR REPLACE FUNCTION discounted(price int, part int) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
  IF price > 1000 THEN RETURN price - price / part; END IF;
  RETURN price;
END $$;

CREATE OR REPLACE FUNCTION taxed(price int) RETURNS int LANGUAGE sql AS 'SELECT price + price / 5';

CREATE OR REPLACE FUNCTION price_of(wanted int) RETURNS int LANGUAGE plpgsql STABLE AS $$
DECLARE found_price int;
BEGIN
  SELECT price INTO found_price FROM looked_up WHERE id = wanted;
  RETURN found_price;
END $$;

CREATE OR REPLACE FUNCTION round_price() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  NEW.changed := NEW.price + 1;
  IF NEW.price < 0 THEN RAISE EXCEPTION 'a price of %', NEW.price; END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER round_price BEFORE INSERT OR UPDATE ON watched FOR EACH ROW EXECUTE FUNCTION round_price();

CREATE OR REPLACE FUNCTION note_price() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO looked_up VALUES (NEW.id + 1000000, NEW.price);
  RETURN NULL;
END $$;
CREATE TRIGGER note_price AFTER INSERT ON noted FOR EACH ROW EXECUTE FUNCTION note_price();
INSERT INTO looked_up SELECT i, i * 7 % 1000 FROM generate_series(1, 100000) i;

CREATE OR REPLACE FUNCTION is_priced(wanted int) RETURNS bool LANGUAGE sql STABLE SECURITY DEFINER SET search_path = public AS $$
  SELECT EXISTS (SELECT FROM looked_up WHERE id = wanted AND price > 100)
$$;

CREATE OR REPLACE FUNCTION number_or_null(t text) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
  RETURN t::int;
EXCEPTION WHEN invalid_text_representation THEN
  RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION prices_from(first int) RETURNS TABLE (price int) LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN QUERY SELECT l.price FROM looked_up l WHERE l.id BETWEEN first AND first + 2;
END $$;

CREATE OR REPLACE FUNCTION dearer_than(least_price int) RETURNS SETOF looked_up LANGUAGE sql STABLE
AS 'SELECT * FROM looked_up WHERE price > least_price';

CREATE OR REPLACE FUNCTION collected(n int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE ids int[] := '{}';
BEGIN
  FOR i IN 1..n LOOP ids := ids || i; END LOOP;
  RETURN cardinality(ids);
END $$;

CREATE OR REPLACE FUNCTION migrated(tables int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE found_columns bigint := 0;
BEGIN
  FOR i IN 1..tables LOOP
    EXECUTE format('CREATE TABLE step%1$s (id int, note text); ALTER TABLE step%1$s ADD made date', i);
    found_columns := found_columns + count(*) FROM information_schema.columns WHERE table_name = 'step' || i;
  END LOOP;
  FOR i IN 1..tables LOOP EXECUTE format('DROP TABLE step%s', i); END LOOP;
  RETURN found_columns;
END $$;
"""

INDEXES = ""


def rows(scale):
    return []
