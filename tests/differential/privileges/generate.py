"""The generator, which makes a case from a seed.

A case is a few episodes on the same accounts and objects, followed by an audit in which the administrator reads all tables and
grants. In a typical episode, the administrator grants roughly the privileges that a statement needs, and a user runs the
statement. The administrator then changes the grants or the objects, and the user runs the statement again.

The generator does not know which steps succeed. It assumes that an object exists once a step has tried to create it. A wrong
assumption is harmless, because the case then compares another error.
"""
import random
import re
from typing import NamedTuple

from actions import ACCOUNTS, DEFINITIONS, METADATA, QUERIES, READS, SESSION_AND_SERVER, WRITES, Action, Need
from case import ADMIN, DATABASES, RECONNECT, ROLES, SPARE_ACCOUNTS, USERS, Case, Step
from shared import variants

COLUMN_PRIVILEGES = ("SELECT", "INSERT", "UPDATE", "REFERENCES")
TABLE_PRIVILEGES = (*COLUMN_PRIVILEGES, "DELETE", "CREATE", "DROP", "ALTER", "INDEX", "TRIGGER", "CREATE VIEW", "SHOW VIEW")
ROUTINE_PRIVILEGES = ("EXECUTE", "ALTER ROUTINE")
DATABASE_PRIVILEGES = (*TABLE_PRIVILEGES, *ROUTINE_PRIVILEGES, "CREATE ROUTINE", "CREATE TEMPORARY TABLES", "LOCK TABLES", "EVENT")
GLOBAL_PRIVILEGES = ("CREATE USER", "CREATE ROLE", "DROP ROLE", "PROCESS", "RELOAD", "SUPER", "SHOW DATABASES", "SYSTEM_USER", "ROLE_ADMIN",
                     "SET_ANY_DEFINER", "ALLOW_NONEXISTENT_DEFINER", "SHOW_ROUTINE", "SYSTEM_VARIABLES_ADMIN")
# The patterns that match one database have their first wildcard in different places, because MySQL chooses arbitrarily between
# equally specific patterns.
PATTERNS = {"app_1": ("app_1", r"app\_1", "ap%", r"app\_%"), "appx1": ("appx1", "app_1", "a%x1"), "bank": ("bank", "b_nk", "ba%")}
PASSWORDS = ("", "", "", "", "other", "x" * 300)
COLUMNS = "(id INT PRIMARY KEY, col_a INT, col_b INT)"
# The statements put strings in double quotes, events need the real time, and MySQL fails to read APPLICABLE_ROLES with little memory.
UNFIT_SETTINGS = re.compile("ANSI_QUOTES|timestamp|tmp_table_size")
VARIANT_SHARE = 0.3  # The share of the tables that get a line of sim/workload/table_variants.def.
# The cases add foreign keys, which cannot reference a table with MAX_ROWS_PER_PK.
VARIANTS = [each for each in variants.TABLE_VARIANTS if each.name != "last_rows"]


class Name(NamedTuple):
    database: str
    name: str  # The first letter gives the kind of object.

    def __str__(self):
        return f"{self.database}.{self.name}"


class Grant(NamedTuple):
    privileges: str
    level: str
    grantee: str


def sql_list(values):
    return "(" + ", ".join(f'"{value}"' for value in values) + ")"


class Generator:
    def __init__(self, seed):
        self.random = random.Random(f"privileges {seed}")
        self.variety = random.Random(f"variants {seed}")
        self.steps, self.objects, self.grants, self.number = [], [], [], 100
        self.databases = self.random.sample(DATABASES, 2)
        self.with_triggers = []  # The tables that have a trigger.
        self.members = set()  # The pairs (role, user) that have been granted.

    def chance(self, probability):
        return self.random.random() < probability

    def pick(self, *choices):
        return self.random.choice(choices)

    def add(self, account, sql):
        self.steps.append(Step(account, sql))

    # The next methods choose objects. The administrator creates a table or a routine when a statement first names it.

    def known(self, kinds):
        return [name for name in self.objects if name.name[0] in kinds]

    def free_name(self, kind):
        count = len(self.known(kind))
        return Name(self.pick(*self.databases), f"{kind}{min(count + 1, 9)}")

    def table(self):
        name = Name(self.pick(*self.databases), self.pick("t1", "t1", "t2"))
        if name not in self.objects:
            self.objects.append(name)
            base = 10 * len(self.objects)
            self.add(ADMIN, f"CREATE TABLE {name} {COLUMNS}; INSERT INTO {name} VALUES (1, {base + 1}, {base + 2}), (2, {base + 3}, {base + 4})")
            if self.variety.random() < VARIANT_SHARE:  # A table has only one, because the servers refuse different combinations.
                self.add(ADMIN, "; ".join(variants.statements_of(self.variety.choice(VARIANTS), name, "id", "col_b")))
        return name

    def relation(self):
        return self.pick(*self.known("v")) if self.known("v") and self.chance(0.35) else self.table()

    def routine(self, kind):
        if not self.known(kind):
            name, value = self.free_name(kind), f"(SELECT MAX(col_b) FROM {self.table()})"
            self.add(ADMIN, self.routine_text(name, "", f"SET @result = {value}"))
            self.objects.append(name)
        return self.pick(*self.known(kind))

    def routine_text(self, name, definer, body):
        security = self.pick("", "", "SQL SECURITY INVOKER ")
        if name.name[0] == "p":
            return f"CREATE {definer}PROCEDURE {name}() {security}{body}"
        return f"CREATE {definer}FUNCTION {name}() RETURNS INT {security}BEGIN {body}; RETURN ASCII(CURRENT_USER()); END"

    def bind(self, action, **given):
        """Returns the action with objects in place of its placeholders. `given` fixes the objects of some placeholders."""
        makers = {
            "t": self.relation, "u": self.relation, "f": lambda: self.routine("f"), "p": lambda: self.routine("p"),
            "n": lambda: Name(self.pick(*self.databases), self.pick("t3", "t4")), "d": lambda: value_of("t").database,
            "user": lambda: self.pick(*USERS), "role": lambda: self.pick(*ROLES), "account": lambda: self.pick(*USERS, *ROLES),
            "spare": lambda: self.pick(*SPARE_ACCOUNTS, "zoe@LocalHost"), "password": lambda: self.pick(*PASSWORDS),
            "number": lambda: self.number, "databases": lambda: sql_list(DATABASES), "t.name": lambda: value_of("t").name,
            "grantees": lambda: sql_list(f"'{name}'@'%'" for name in USERS + ROLES), "": lambda: None,
        }

        def value_of(placeholder):
            if placeholder not in given:
                given[placeholder] = makers[placeholder]()
            return given[placeholder]

        self.number += 1
        sql = re.sub(r"\{([a-z.]+)\}", lambda match: str(value_of(match[1])), action.sql)
        return Action(tuple(need._replace(target=value_of(need.target)) for need in action.needs), sql)

    def action(self, *groups, **given):
        return self.bind(self.pick(*self.pick(*groups)), **given)

    # The next methods grant and revoke privileges.

    def level_for(self, need):
        """Returns the privilege and a random level on which it covers the need: columns, an object, a database pattern or *.*."""
        privilege, columns, target = need
        if target is None or (privilege != "ALL" and self.chance(0.08)):
            return privilege, "*.*"
        if isinstance(target, str) or self.chance(0.3):
            database = target if isinstance(target, str) else target.database
            return privilege, f"`{self.pick(database, *PATTERNS[database])}`.*"
        if columns and self.chance(0.6):
            return f"{privilege} {columns if self.chance(0.8) else self.pick('(id)', '(col_a)', '(id,col_b)')}", str(target)
        return privilege, {"f": "FUNCTION ", "p": "PROCEDURE "}.get(target.name[0], "") + str(target)

    def grant(self, account, need, option=""):
        grantee = self.role_of(account) if account in USERS and self.chance(0.15) else account
        grant = Grant(*self.level_for(need), grantee)
        self.grants.append(grant)
        self.add(ADMIN, f"GRANT {grant.privileges} ON {grant.level} TO {grantee}{option}")

    def role_of(self, user):
        """Gives the user a role, directly or through the other role, and usually activates it."""
        role, other = self.random.sample(ROLES, 2)
        if (role, user) not in self.members:
            self.members.add((role, user))
            self.add(ADMIN, f"GRANT {role} TO {user}" if role == ROLES[0] or self.chance(0.5) else f"GRANT {role} TO {other}; GRANT {other} TO {user}")
            if self.chance(0.7):
                self.add(ADMIN, f"SET DEFAULT ROLE ALL TO {user}")
            self.add(user, self.pick("SET ROLE ALL", "SET ROLE ALL", "SET ROLE DEFAULT", RECONNECT))
        return role

    def provide(self, account, needs, completeness=0.6, option=""):
        """Grants all the needed privileges with the probability `completeness`, and otherwise all but one."""
        needs = list(needs)
        if needs and not self.chance(completeness):
            needs.remove(self.pick(*needs))
        for need in needs if account != ADMIN else ():
            self.grant(account, need, option)

    def any_need(self):
        return self.pick(
            lambda: Need(self.pick(*COLUMN_PRIVILEGES), self.pick("(id)", "(col_a,col_b)"), self.relation()),
            lambda: Need(self.pick("ALL", *TABLE_PRIVILEGES), "", self.relation()),
            lambda: Need(self.pick("ALL", *DATABASE_PRIVILEGES), "", self.pick(*self.databases)),
            lambda: Need(self.pick(*ROUTINE_PRIVILEGES), "", self.routine(self.pick("f", "p"))),
            lambda: Need(self.pick(*GLOBAL_PRIVILEGES), "", None))()

    def revoke(self, account):
        """Revokes one of the latest grants, either as it was given or in wider or narrower terms."""
        if self.grants:
            privileges, level, grantee = self.pick(*self.grants[-4:])
            privileges = self.pick(privileges, privileges, privileges, privileges.split(" (")[0], "ALL", "GRANT OPTION")
            self.add(account, f"REVOKE {privileges} ON {level} FROM {grantee}")

    def disturb(self, user):
        """Changes something on which the user's last statement may have depended."""
        if user == ADMIN or self.chance(0.55):
            self.revoke(ADMIN)
        elif self.chance(0.3):
            self.add(ADMIN, self.action(DEFINITIONS).sql)
        else:
            role = self.pick(*ROLES)
            for sql in self.pick([f"REVOKE ALL PRIVILEGES, GRANT OPTION FROM {user}"], [f"REVOKE {role} FROM {user}"],
                                 [f"DROP ROLE {role}", f"CREATE ROLE {role}"], [f"DROP USER {user}"], [f"DROP USER {user}", f"CREATE USER {user}"],
                                 [f"RENAME USER {user} TO zoe"], [f"ALTER USER {user} ACCOUNT LOCK"]):
                self.add(ADMIN, sql)

    # The next methods generate episodes.

    def attempt(self, user, action):
        self.provide(user, action.needs)
        self.add(user, action.sql)

    def repeated_statement(self, user):
        """Runs a statement before and after a change of privileges. A cached plan or a prepared statement must not hide the change."""
        needs, sql = self.action(READS, WRITES)
        self.provide(user, needs, 0.75)
        if ";" not in sql and not sql.startswith("EXPLAIN") and self.chance(0.3):
            self.add(user, f'PREPARE s FROM "{sql}"')
            sql = "EXECUTE s"
        self.add(user, sql)
        self.disturb(user)
        self.add(user, sql)

    def single_statements(self, user):
        for _ in range(3):
            self.attempt(user, self.action(READS, WRITES, DEFINITIONS, DEFINITIONS, SESSION_AND_SERVER))

    def metadata(self, user):
        self.grant(user, self.any_need())
        self.attempt(user, self.action(METADATA))
        for _ in range(4):
            self.add(user, self.action(METADATA).sql)

    def account_management(self, user):
        if self.chance(0.4):
            self.grant(self.pick(*USERS, *ROLES), Need("SYSTEM_USER", "", None))
        for _ in range(2):
            self.attempt(user, self.action(ACCOUNTS))
        self.add(other := self.pick(*USERS), RECONNECT)
        self.add(other, "SELECT CURRENT_USER(), CURRENT_ROLE()")

    def delegation(self, user):
        """The user grants one of its privileges to others, at the level at which it holds the privilege or at another level."""
        need = self.any_need()
        self.grant(user, need, self.pick(*[" WITH GRANT OPTION"] * 4, ""))
        for _ in range(2):
            self.grants.append(grant := Grant(*self.level_for(need), self.pick(*USERS, *ROLES)))
            self.add(user, f"GRANT {grant.privileges} ON {grant.level} TO {grant.grantee}{self.pick('', '', ' WITH GRANT OPTION')}")
        self.revoke(self.pick(user, ADMIN))

    def temporary_table(self, user):
        """The user creates a temporary table and runs statements on it. It usually has the name of a stored table or view."""
        name = self.pick(self.relation(), *self.known("t")[-1:], *self.with_triggers[-1:] * 2, Name(self.pick(*self.databases), "t3"))
        self.provide(user, [Need("CREATE TEMPORARY TABLES", "", name.database)], 0.9)
        self.add(user, f"CREATE TEMPORARY TABLE {name} {COLUMNS}; INSERT INTO {name} VALUES (1, 7, 8)")
        for _ in range(4):
            needs, sql = self.action(READS, WRITES, DEFINITIONS, **{self.pick("t", "t", "u"): name})
            self.attempt(user, Action(tuple(need for need in needs if need.target != name), sql))

    def stored_object(self, user):
        """One account creates a view, routine or trigger. The user runs it before and after a change of privileges or objects."""
        author = self.pick(*USERS, *USERS, ADMIN)
        definer = self.pick(*USERS) if self.chance(0.6 if author == ADMIN else 0.1) else author
        clause = f"DEFINER = {definer} " if definer != author else ""
        creation, body_needs, uses = self.pick(self.view, self.view, self.function, self.procedure, self.trigger)(clause)
        self.provide(author, creation.needs + (Need("SET_ANY_DEFINER", "", None),) * bool(clause), 0.9)
        self.provide(definer, body_needs, 0.75)
        self.add(author, creation.sql)
        user = self.pick(user, user, user, ADMIN)
        self.provide(user, [need for use in uses for need in use.needs] + list(body_needs) * self.chance(0.3), 0.85)
        for is_first in True, False:
            for use in uses:
                self.add(user, use.sql)
            if is_first:
                self.add(self.pick(user, author) if ADMIN not in (user, author) else self.pick(*USERS), self.action(METADATA).sql)
                self.disturb(self.pick(definer, definer, user))

    # The methods for views, routines and triggers return the action that creates the object, the privileges that its body needs,
    # and the actions that use it.

    def view(self, definer):
        body, name = self.action(QUERIES), self.free_name("v")
        uses = [self.action(QUERIES[:4], t=name), self.action(READS, WRITES, t=name)]
        self.objects.append(name)
        sql = f"CREATE {self.pick('', '', '', 'ALGORITHM = TEMPTABLE ')}{definer}{self.pick('', '', 'SQL SECURITY INVOKER ')}VIEW {name} AS {body.sql}"
        writes = tuple(Need(need.privilege, "", body.needs[0].target) for need in uses[1].needs
                       if need.privilege in ("INSERT", "UPDATE", "DELETE") and body.needs and body.needs[0].privilege == "SELECT")
        return Action((Need("CREATE VIEW", "", name),), sql), body.needs + writes, uses

    def stored_routine(self, kind, definer, body, call):
        name = self.free_name(kind)
        self.objects.append(name)
        creation = Action((Need("CREATE ROUTINE", "", name.database),), self.routine_text(name, definer, body.sql))
        return creation, body.needs, [Action((Need("EXECUTE", "", name),), call.format(name))]

    def function(self, definer):
        return self.stored_routine("f", definer, self.action(WRITES), "SELECT {}()")

    def procedure(self, definer):
        """A procedure never revokes global privileges or drops an account, because the player must see such a step to close the
        stale sessions. It also has no statement that MySQL's parser may refuse, because Tessera refuses those only when they run."""
        accounts = [action for action in ACCOUNTS if not action.sql.startswith(("REVOKE ALL", "DROP", "RENAME"))]
        definitions = [action for action in DEFINITIONS if re.match(r"\w+ (TABLE|INDEX) (?!IF EXISTS|.*{f})", action.sql)]
        return self.stored_routine("p", definer, self.action(WRITES, WRITES, definitions, accounts), "CALL {}(); SELECT @result")

    def trigger(self, definer):
        table, event = self.table(), self.pick("INSERT", "UPDATE", "DELETE")
        self.with_triggers.append(table)
        row = "NEW" if event == "INSERT" else "OLD"
        body = self.action(WRITES, WRITES, [Action((Need("SELECT", "(col_b)", "own"),), f"SET @result = {row}.col_b")], own=table)
        if event != "DELETE" and self.chance(0.3):
            body = Action((Need("UPDATE", "(col_b)", table), Need("SELECT", "(col_a)", table)), "SET NEW.col_b = NEW.col_a")
        creation = Action((Need("TRIGGER", "", table),),
                          f"CREATE {definer}TRIGGER {table.database}.{self.pick('g1', 'g1', 'g2')} BEFORE {event} ON {table} FOR EACH ROW {body.sql}")
        use = self.action([action for action in WRITES if action.sql.startswith(event)], t=table)
        return creation, body.needs + creation.needs * bool(definer), [use, Action((), "SELECT @result")]

    def event(self, user):
        """The player waits for the event and compares the rows that it changed. The user gets EVENT globally, because
        MySQL never drops the event of a definer who holds that privilege only through a role of the session."""
        body, database = self.action(WRITES), self.pick(*self.databases)
        self.add(ADMIN, f"GRANT EVENT ON *.* TO {user}")
        self.provide(user, body.needs)
        self.add(user, f"CREATE EVENT {database}.e2 ON SCHEDULE AT CURRENT_TIMESTAMP DO {body.sql}")

    def audit(self):
        for table in self.known("t"):
            self.add(ADMIN, f"SELECT * FROM {table}")
        self.add(ADMIN, f"SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA IN {sql_list(self.databases)}")
        for account in USERS + ROLES:
            if any(account in step.sql or account == step.account for step in self.steps[1:]):
                self.add(ADMIN, f"SHOW GRANTS FOR {account}")

    def case_steps(self):
        self.add(ADMIN, f"CREATE USER {', '.join(USERS)}; CREATE ROLE {', '.join(ROLES)}; "
                 + "; ".join(f"CREATE DATABASE {name}" for name in self.databases))
        if self.chance(0.5):  # The first user owns a database, as an application account does.
            self.grant(USERS[0], Need("ALL", "", self.databases[0]))
        weights = {self.stored_object: 12, self.repeated_statement: 4, self.single_statements: 5, self.metadata: 4,
                   self.account_management: 3, self.delegation: 3, self.temporary_table: 3, self.event: 0.5}
        for episode in self.random.choices(list(weights), list(weights.values()), k=self.random.randint(3, 6)):
            user = self.pick(*USERS)
            if settings := [sql for sql in variants.draw_settings(self.variety) if not UNFIT_SETTINGS.search(sql)]:
                self.add(user, "; ".join(settings))
            episode(user)
        self.audit()
        return tuple(self.steps)


def generate(seed):
    return Case(str(seed), Generator(seed).case_steps())
