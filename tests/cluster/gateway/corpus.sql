-- The database of the corpus. Its owner is the role app.
CREATE TABLE accounts (id int PRIMARY KEY, balance int CHECK (balance >= 0));
CREATE TABLE notes (id int, note text);
CREATE TABLE seats (id int UNIQUE DEFERRABLE INITIALLY DEFERRED);
CREATE TABLE bystanders (port int);
CREATE UNLOGGED TABLE scratch AS SELECT 1 AS n;
CREATE SEQUENCE tickets;

CREATE TABLE documents AS SELECT * FROM (VALUES ('tenant_a', 1), ('tenant_b', 2)) v (tenant, id);
ALTER TABLE documents ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON documents USING (tenant IN (current_user, current_setting('app.tenant', true)));
GRANT SELECT ON documents TO PUBLIC;
CREATE SCHEMA other;
CREATE TABLE other.accounts AS SELECT 7 AS id, 7 AS balance;

CREATE TABLE irregular AS
    SELECT i, repeat('x', i * i % 61) AS short,
           CASE WHEN i < 150 THEN repeat('y', 7900 + i * i * 37 % 2200) END AS long
    FROM generate_series(1, 6000) i;

CREATE FUNCTION add_note() RETURNS int LANGUAGE sql AS 'INSERT INTO notes VALUES (9) RETURNING id';
CREATE FUNCTION noisy(n int) RETURNS int STABLE LANGUAGE plpgsql AS $$
BEGIN
    RAISE NOTICE 'row %', n USING DETAIL = 'a detail', HINT = 'a hint';
    RETURN n;
END $$;
CREATE PROCEDURE two_transactions() LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO notes VALUES (1);
    COMMIT;
    INSERT INTO notes VALUES (2);
    ROLLBACK;
END $$;
CREATE VIEW writing AS SELECT add_note();
CREATE VIEW locking AS SELECT pg_try_advisory_xact_lock(1);
CREATE VIEW reserving AS SELECT * FROM accounts WHERE id = 1 FOR UPDATE;

-- A truncation by vacuum would cancel queries on the standbys, directly too, at a random moment.
ALTER TABLE accounts SET (vacuum_truncate = off);
ALTER TABLE notes SET (vacuum_truncate = off);
CREATE PROCEDURE start_over() LANGUAGE sql AS $$
    DELETE FROM notes;
    DELETE FROM accounts;
    INSERT INTO accounts VALUES (1, 100), (2, 100);
    SELECT setval('tickets', 1);
$$;
