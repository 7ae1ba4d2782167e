"""Seeded SQL files as people write them: definitions, rights, rows and settings in any order."""
import random

GUESTS = "anon", "staff"


class Script:
    def __init__(self, seed):
        self.chance, self.n_names = random.Random(seed), 0
        self.tables, self.functions = [], []
        self.lines = [self.default_privileges(), self.table()]
        steps = [self.table, self.function, self.function, self.default_privileges, self.grant,
                 self.grant, self.policy, self.trigger, self.rows, self.rows, self.copy,
                 self.setting, self.replication_role, self.rename, self.recreate, self.as_guest,
                 self.block]
        self.lines += [self.chance.choice(steps)() for _ in range(self.chance.randint(15, 40))]
        self.text = "\n".join(self.lines) + "\n"

    def pick(self, *choices):
        return self.chance.choice(choices)

    def name(self, prefix):
        self.n_names += 1
        return f"{prefix}{self.n_names}"

    def table(self, name=None):
        self.tables.append(name or self.name("t"))
        return (f"CREATE TABLE {self.tables[-1]} (n int, who name DEFAULT current_user, "
                "at timestamptz DEFAULT '2020-03-04 05:06', day text);")

    def function(self):
        self.functions.append(self.name("f"))
        return (f"create function {self.functions[-1]}() returns int language sql "
                f"{self.pick('', 'security definer')} as 'select {self.n_names}';")

    def right(self, what):
        role = self.pick("PUBLIC", *GUESTS, ", ".join(GUESTS))
        return self.pick(f"GRANT {what} TO {role};", f"REVOKE {what} FROM {role};")

    def default_privileges(self):
        return f"ALTER DEFAULT PRIVILEGES {self.pick('', 'IN SCHEMA public')} " + self.right(
            self.pick("EXECUTE ON FUNCTIONS", "SELECT ON TABLES", "ALL ON TABLES"))

    def grant(self):
        return self.right(self.pick(
            f"SELECT ON {self.pick(*self.tables)}", "SELECT ON ALL TABLES IN SCHEMA public",
            "EXECUTE ON ALL FUNCTIONS IN SCHEMA public",
            *(f"ALL ON FUNCTION {name}()" for name in self.functions[-2:])))

    def policy(self):
        table, name = self.pick(*self.tables), self.pick("p", "q")
        return (f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY; "
                f"DROP POLICY IF EXISTS {name} ON {table};\n" + self.pick(
                    "", *(f"CREATE POLICY {name} ON {table} TO {role} USING (n % 2 = {rest}) "
                          "WITH CHECK (true);" for role in GUESTS for rest in (0, 1))))

    def trigger(self):
        name = self.name("doubles")
        return (f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN "
                f"NEW.n = 2 * NEW.n % 1000; RETURN NEW; END$$;\nCREATE TRIGGER {name} BEFORE "
                f"INSERT ON {self.pick(*self.tables)} FOR EACH ROW EXECUTE FUNCTION {name}();")

    def rows(self):
        insert = (f"INSERT INTO {self.pick(*self.tables)} (n, at, day) VALUES "
                  f"({self.chance.randint(1, 99)}, '2021-01-01 12:00', '01/02/2003'::date);")
        return self.pick(insert, f"BEGIN; {insert} COMMIT;", f"BEGIN; {insert} ROLLBACK;",
                         f"BEGIN; SET LOCAL session_replication_role = replica; {insert} COMMIT;")

    def copy(self):
        """PostgreSQL refuses COPY only where row-level security restricts the role."""
        return f"COPY {self.pick(*self.tables)} (n) FROM stdin;\n7\n8\n\\."

    def setting(self):
        return self.pick("SET TimeZone = 'Asia/Tokyo';", "SET TIME ZONE 'UTC';", "RESET TimeZone;",
                         "SET datestyle = 'ISO, DMY';", "SET standard_conforming_strings = on;",
                         "SELECT set_config('datestyle', 'ISO, MDY', false);")

    def replication_role(self):
        return self.pick("SET session_replication_role = replica;",
                         "SET session_replication_role TO DEFAULT;",
                         "RESET session_replication_role;")

    def rename(self):
        old = self.tables.pop(self.chance.randrange(len(self.tables)))
        self.tables.append(self.name("t"))
        return f"ALTER TABLE {old} RENAME TO {self.tables[-1]};"

    def recreate(self):
        name = self.tables.pop(self.chance.randrange(len(self.tables)))
        return f"DROP TABLE {name};\n{self.table(name)}"

    def as_guest(self):
        table = self.name("log")
        return (f"CREATE TABLE {table} (who name DEFAULT current_user); GRANT INSERT ON {table} "
                f"TO staff; SET ROLE staff; INSERT INTO {table} DEFAULT VALUES; SET ROLE shop;")

    def block(self):
        return f"DO $$BEGIN {self.grant()} END$$;"
