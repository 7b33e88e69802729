"""Tables for statements/values.sql: a column of each frequent type, and the same as texts. Always 50,000 rows."""

COLUMNS: dict = {
    "id": "i * 7919::bigint",
    "token": "md5(i::text)::uuid",
    "state": "(ARRAY['open', 'paid', 'sent'])[i % 3 + 1]::parcel_state",
    "name": "'customer ' || i",
    "price": "(i * 1.37)::numeric(12, 2)",
    "weight": "i / 7::float8",
    "is_insured": "i % 2 = 0",
    "made": "'2026-01-01 00:00+00'::timestamptz + i * interval '97.123457 s'",
    "due": "'2000-01-01'::date + i % 9000",
    "slot": "'00:00'::time + i * interval '1 s'",
    "way": "i * interval '97 s' + interval '3 days'",
    "tags": "ARRAY['fragile', 'this side up', i::text]",
    "sizes": "ARRAY[i, i + 1, 4, 5, 6]",
    "extra": "jsonb_build_object('floor', i % 9, 'note', 'ring twice')",
    "seal": "sha256(i::text::bytea)",
    "origin": "'10.0.0.0'::inet + i",
    "stay": "tstzrange('2026-01-01 00:00+00'::timestamptz + i * interval '1 s', NULL)",
    "remark": "NULL::text",
}

SCHEMA: str = f"""
DROP TABLE IF EXISTS parcel, parcel_text, parcel_copy;
DROP TYPE IF EXISTS parcel_state;
CREATE TYPE parcel_state AS ENUM ('open', 'paid', 'sent');
CREATE TABLE parcel AS
  SELECT {", ".join(f"{value} AS {name}" for name, value in COLUMNS.items())} FROM generate_series(1, 50000) i;
CREATE TABLE parcel_text AS SELECT {", ".join(f"{name}::text" for name in COLUMNS)} FROM parcel;
CREATE TABLE parcel_copy (LIKE parcel);
"""

INDEXES: str = ""


def rows(scale: float) -> list:
    return []
