"""Transactions that meet at a few rows: they refer to them, count in them, or make sure that they are there.

Each is a script of pgbench. None needs to wait for more than another's change of the same row, and none to be tried again.
"""

SCHEMA = """
CREATE TABLE forum_thread (id int PRIMARY KEY, slug text NOT NULL UNIQUE, posts int NOT NULL, changed timestamptz);
CREATE TABLE forum_tag (id bigserial PRIMARY KEY, name text NOT NULL UNIQUE, uses int NOT NULL DEFAULT 0);
CREATE TABLE forum_post (id bigserial PRIMARY KEY, thread int REFERENCES forum_thread, tag bigint REFERENCES forum_tag);
CREATE FUNCTION forum_stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN new.changed := now(); RETURN new; END $$;
CREATE TRIGGER stamp BEFORE UPDATE ON forum_thread FOR EACH ROW EXECUTE FUNCTION forum_stamp();
INSERT INTO forum_thread SELECT i, 'thread-' || i, 0 FROM generate_series(1, 1000) i;
INSERT INTO forum_tag (name) SELECT 'tag-' || i FROM generate_series(1, 1000) i;
ANALYZE forum_thread, forum_tag;
"""


def transaction(*statements: str) -> str:
    """With `:one` and `:other` for any of ten rows."""
    return "\\set one random(1, 10)\n\\set other random(1, 10)\n" + "".join(f"{text};\n" for text in ("BEGIN", *statements, "COMMIT"))


SCRIPTS = {
    "a new child, then its parent is saved": transaction(
        "INSERT INTO forum_post (tag) VALUES (:one)",
        "UPDATE forum_tag SET name = 'tag-' || :one::int, uses = uses + 1 WHERE id = :one"),
    "a new child, then a parent with a trigger": transaction(
        "INSERT INTO forum_post (thread) VALUES (:one)",
        "UPDATE forum_thread SET posts = posts + 1 WHERE id = :one"),
    "a new child, then an upsert counts it": transaction(
        "INSERT INTO forum_post (tag) VALUES (:one)",
        "INSERT INTO forum_tag AS t (name) VALUES ('tag-' || :one::int) ON CONFLICT (name) DO UPDATE SET uses = t.uses + 1"),
    "two names are made unless they are there": transaction(
        "INSERT INTO forum_tag (name) VALUES ('tag-' || :one::int) ON CONFLICT DO NOTHING",
        "INSERT INTO forum_tag (name) VALUES ('tag-' || :other::int) ON CONFLICT DO NOTHING",
        "INSERT INTO forum_post (tag) VALUES (:one), (:other)"),
}
