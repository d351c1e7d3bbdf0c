"""The rules that excuse a deliberate difference from MySQL by looking at the text of the case.

Each rule has a row with its name in docs/reference/mysql-privileges.md. Only the last four rules excuse a statement that Tessera
runs and MySQL refuses. Every other difference in which Tessera allows more needs an experiment (experiments.py).
No rule excuses an error that the step gives no cause for, or a value that occurs nowhere in the case.
"""
import dataclasses
import re

from case import ADMIN, DATABASES, NO_ROWS, NO_SUCH_TABLE, OBJECT_NAME, OK, Case, is_error

# MySQL's error numbers.
DATABASE_DENIED, ACCOUNT_DENIED, TABLE_DENIED, COLUMN_DENIED, NEEDS_PRIVILEGE, ROUTINE_DENIED = 1044, 1045, 1142, 1143, 1227, 1370
DENIALS = (DATABASE_DENIED, ACCOUNT_DENIED, TABLE_DENIED, COLUMN_DENIED, NEEDS_PRIVILEGE, ROUTINE_DENIED)
NO_SUCH_DATABASE, CANNOT_REOPEN, NOT_UPDATABLE, NO_SUCH_ROUTINE, NO_EXPLAIN, VIEW_INVALID = 1049, 1137, 1288, 1305, 1345, 1356
NAMED_TWICE, NO_SUCH_GRANT, WRONG_OBJECT, TEMPORARY_IN_VIEW, ACCOUNT_FAULT = 1066, 1147, 1347, 1352, 1396
SUBQUERY_READS_TARGET, VIEW_READS_TARGET = 1093, 1443
DUPLICATE, NO_GRANTS, NO_SUCH_TRIGGER, NO_DEFINER, FUNCTION_IN_DEFAULT = 1062, 1141, 1360, 1449, 3770
UNWRITABLE = (NOT_UPDATABLE, 1348, 1393, 1394, 1395, 1471)  # Each of these errors gives a reason why a view cannot be changed.

# The errors that a rule may excuse. Each needs a statement that matches its pattern.
TABLE, VIEW, ROUTINE = r"\b[tv]\d\b|\b(mysql|performance_schema|sys)\.", r"\bv\d\b", r"\b[fp]\d\b"
ACCOUNT = r"\b(GRANTS?|REVOKE|USER|ROLE|PASSWORD|DEFINER)\b"
CAUSES = {
    DATABASE_DENIED: rf"{ACCOUNT}|\b(USE|SHOW|LOCK|DATABASE|EVENT|TEMPORARY|FUNCTION|PROCEDURE|information_schema)\b",
    ACCOUNT_DENIED: rf"{ACCOUNT}|{VIEW}|FILE\b",
    TABLE_DENIED: rf"{TABLE}|{ACCOUNT}|TRIGGER",
    COLUMN_DENIED: TABLE,
    NEEDS_PRIVILEGE: rf"{ACCOUNT}|FILE\b|\b(SHOW|FLUSH|KILL|GLOBAL|PERSIST|SESSION|XA|VIEW|TRIGGER|FUNCTION|PROCEDURE|EVENT|\w+_schema)\b|^SET",
    NO_SUCH_TABLE: TABLE,
    NO_SUCH_DATABASE: r"\w\.\w|\b(USE|SHOW|DATABASE)\b",
    ACCOUNT_FAULT: ACCOUNT,
    1050: r"\b(CREATE|RENAME) ",  # ER_TABLE_EXISTS_ERROR
    1054: rf"missing|{VIEW}",  # ER_BAD_FIELD_ERROR
    1442: r"^CREATE .*(TRIGGER|FUNCTION)",  # ER_CANT_UPDATE_USED_TABLE_IN_SF_OR_TRG
    NO_DEFINER: r"^CREATE .*(TRIGGER|FUNCTION|PROCEDURE|VIEW)",
    NO_GRANTS: "^SHOW GRANTS$",
    NO_SUCH_TRIGGER: "DROP TRIGGER",
    CANNOT_REOPEN: TABLE,
    WRONG_OBJECT: rf"{VIEW}|VIEW",
    **dict.fromkeys((ROUTINE_DENIED, NO_SUCH_ROUTINE), ROUTINE),
    **dict.fromkeys((VIEW_INVALID, NO_EXPLAIN, TEMPORARY_IN_VIEW, SUBQUERY_READS_TARGET, VIEW_READS_TARGET, *UNWRITABLE), VIEW),
}

# The checks that the two servers make in different orders. Each entry has MySQL's errors, Tessera's errors, and the pattern of a
# statement that can fail both checks. That statement is the step, or the definition of an object that the step reaches.
DATA_DENIALS = (TABLE_DENIED, COLUMN_DENIED)
JOINED_WRITE, VIEW_WRITE = r"\b(UPDATE|DELETE) .* x(,| JOIN) ", rf"\b(INSERT|REPLACE|UPDATE|DELETE) .*{VIEW}"
DEFINES_VIEW, DEFINES_PROGRAM = r"\b(CREATE|ALTER) .*VIEW \S+ AS", r"^CREATE .*(FUNCTION|PROCEDURE|TRIGGER)"
ERROR_PAIRS = (
    (DATA_DENIALS, DATA_DENIALS, rf"{JOINED_WRITE}|{DEFINES_VIEW}|{DEFINES_PROGRAM}"),
    ((DATABASE_DENIED,), (TABLE_DENIED,), JOINED_WRITE),
    ((NO_SUCH_DATABASE,), (NO_SUCH_TABLE,), r"\bGRANT \w+ \(|CREATE .*(TABLE \S+ LIKE|TRIGGER)"),
    ((NO_SUCH_TABLE,), (TABLE_DENIED,), rf"SHOW (INDEX|COLUMNS)|{DEFINES_VIEW}|{JOINED_WRITE}"),
    ((NO_SUCH_TABLE,), (NO_SUCH_DATABASE,), DEFINES_PROGRAM),
    ((WRONG_OBJECT,), (TABLE_DENIED,), "SHOW CREATE VIEW"),
    ((NO_SUCH_TRIGGER,), (NEEDS_PRIVILEGE,), "SHOW CREATE TRIGGER"),
    ((NO_SUCH_DATABASE, NO_SUCH_TRIGGER), (NO_SUCH_TRIGGER, TABLE_DENIED), "DROP TRIGGER"),
    ((FUNCTION_IN_DEFAULT,), (TABLE_DENIED,), r"DEFAULT \("),
    ((DUPLICATE,), DATA_DENIALS, r"^CREATE .*TRIGGER|ON DUPLICATE"),
    ((*DATA_DENIALS, NO_DEFINER), (ROUTINE_DENIED,), DEFINES_PROGRAM),
    ((*UNWRITABLE, VIEW_INVALID, COLUMN_DENIED), UNWRITABLE, VIEW_WRITE),
    (UNWRITABLE, (*DATA_DENIALS, VIEW_INVALID), VIEW_WRITE),
    ((ACCOUNT_DENIED,), DATA_DENIALS, DEFINES_VIEW),
    ((VIEW_INVALID,), (*DATA_DENIALS, ROUTINE_DENIED), DEFINES_VIEW),
    ((*DATA_DENIALS, ROUTINE_DENIED), (VIEW_INVALID,), DEFINES_VIEW),
)


@dataclasses.dataclass
class Difference:
    """A step on which the two servers gave different outcomes."""
    case: Case
    at: int  # The index of the step.
    history: list  # MySQL's outcomes of all steps.
    tessera: str

    def __post_init__(self):
        self.step, self.mysql = self.case.steps[self.at], self.history[self.at]

    def with_mysql(self, outcome):
        """Returns the difference that would remain if MySQL had given this outcome for the step."""
        return Difference(self.case, self.at, [*self.history[:self.at], outcome], self.tessera)

    def follows(self, pattern, account=None):
        """Returns whether an earlier step that matches the pattern succeeded on MySQL. With `account`, only its steps count."""
        return any(re.search(pattern, step.sql) and outcome == OK and account in (None, step.account)
                   for step, outcome in zip(self.case.steps[:self.at], self.history))

    def runs(self, pattern):
        """Returns whether the step matches the pattern, or may run a stored or prepared statement that does."""
        return bool(re.search(pattern, self.step.sql) or self.may_run_others and self.follows(rf"^(CREATE|PREPARE) .*({pattern})"))

    def is_refused_with(self, *numbers):
        """Returns whether Tessera failed with one of the errors. An event's error is unknown, so one that changed nothing counts."""
        return number_of(self.tessera) in numbers or self.step.runs_event and self.tessera == NO_ROWS

    @property
    def may_run_others(self):
        """Whether the step may run or prepare a routine, a trigger, an event or a prepared statement."""
        if re.search(r"\b[fp]\d\(|^(EXECUTE|INSERT|REPLACE|UPDATE|DELETE|LOCK|EXPLAIN UPDATE)", self.step.sql) or self.step.runs_event:
            return True
        return bool(re.search(r"\.v\d", self.step.sql)) and self.follows(r"VIEW .*\.f\d\(")

    @property
    def kind(self):
        """A summary of the statement and both outcomes. One bug usually has one kind, so a run reports each kind only once."""
        def summary(outcome):
            return " ".join(outcome.split()[:3 if outcome.startswith("login") else 2]) if is_error(outcome) else re.sub("^rows .*", "rows", outcome)

        view = re.search(r"information_schema\.\w+", self.step.sql)
        plain = re.sub(r"(DEFINER|ALGORITHM) = \w+ |SQL SECURITY \w+ ", "", self.step.sql)
        statement = view[0] if view else re.match(r"(SHOW CREATE|SHOW|CREATE|ALTER|DROP|SET)? ?\w*", plain)[0]
        return f"{statement}: {summary(self.mysql)} on MySQL, {summary(self.tessera)} on Tessera"

    @property
    def is_stricter(self):
        """Whether Tessera refused the statement, counted no rows, or showed only some of MySQL's rows."""
        shows_fewer = self.tessera != OK and rows_of(self.tessera) < rows_of(self.mysql)
        return is_error(self.tessera) or self.tessera in (NO_ROWS, "rows 0") or shows_fewer

    @property
    def statements(self):
        """The step's SQL, and the definitions of the views, routines, triggers and prepared statements that it may reach."""
        reached = [self.step.sql]
        earlier = [step.sql for step, outcome in zip(self.case.steps[:self.at], self.history) if outcome == OK]
        for sql in reached:
            names = "|".join([*OBJECT_NAME.findall(sql), "no name"])
            definition = rf"(CREATE|ALTER) .*?(VIEW|FUNCTION|PROCEDURE|TRIGGER \S+ \w+ \w+ ON) \w+\.({names})\b|.*RENAME .*TO \w+\.({names})\b"
            reached += [other for other in earlier if other not in reached and re.match(definition + "|PREPARE" * ("EXECUTE s" in sql), other)]
        return reached

    @property
    def is_possible(self):
        """Whether the step could have Tessera's outcome at all, whatever the privileges are."""
        if self.tessera.startswith("login"):
            return self.tessera == f"login error {ACCOUNT_DENIED}"
        if not is_error(self.tessera):
            known = re.findall(r"\w+", " ".join([*(step.sql for step in self.case.steps), *self.history, "ok no rows NULL NONE 0"]))
            return set(re.findall(r"\w+", self.tessera)) <= set(known)
        number, statements = number_of(self.tessera), self.statements
        has_definer = len(statements) > 1 and not self.step.sql.startswith(("GRANT", "REVOKE"))
        if number in DENIALS and self.step.account == ADMIN and not has_definer and number_of(self.mysql) not in DENIALS:
            return False
        if not names_of(self.tessera) <= {*names_of(self.mysql), *OBJECT_NAME.findall(" ".join(statements)), "col_a", "col_b"}:
            return False
        return number == number_of(self.mysql) or number in CAUSES and any(re.search(CAUSES[number], sql) for sql in statements)


def number_of(outcome):
    return int(outcome.split()[1]) if outcome.startswith("error") else None


def names_of(error):
    """Returns the objects that the error message names and the statement does not."""
    return set(error.split()[2:])


def rows_of(outcome):
    return set(outcome[5:].split(" ; ")) if outcome.startswith("rows ") else set()


def dropped_account(difference):
    """The step's account was dropped or renamed earlier in the case, and Tessera treats its session as one without privileges."""
    tessera, sql = difference.tessera, difference.step.sql
    if not difference.follows(rf"(DROP USER|DROP ROLE|RENAME USER) {difference.step.account}\b"):
        return False
    if "login" in tessera or "login" in difference.mysql:
        return "login" in tessera and "login" in difference.mysql
    if is_error(tessera):
        return number_of(tessera) in (*DENIALS, VIEW_INVALID, NO_EXPLAIN) or sql.startswith("SHOW") and number_of(tessera) in (NO_SUCH_ROUTINE, NO_GRANTS)
    if "CURRENT_ROLE" in sql:
        return tessera == difference.mysql.split("|")[0] + "|NONE"
    shows_no_object = not OBJECT_NAME.search(tessera) and not any(name in tessera for name in DATABASES)
    shows_fewer = tessera == "rows 0" and "COUNT(" in sql or tessera != OK and rows_of(tessera) < rows_of(difference.mysql)
    return bool(re.search(r"^SHOW|_schema\.", sql)) and shows_no_object and shows_fewer


def both_refuse(difference):
    """The statement fails with a pair of ERROR_PAIRS, and Tessera's error tells the account nothing that MySQL withholds.

    Where MySQL denies access to a whole object, this rule never excuses an error about the existence or the structure of an object."""
    mysql, tessera = number_of(difference.mysql), number_of(difference.tessera)
    if mysql is None or tessera is None:
        return False
    patterns = (pattern for theirs, ours, pattern in ERROR_PAIRS if mysql in theirs and tessera in ours)
    if mysql != tessera and not any(re.search(pattern, sql) for pattern in patterns for sql in difference.statements):
        return False
    names_no_more = names_of(difference.tessera) <= names_of(difference.mysql)
    has_reached_object = names_of(difference.mysql) or mysql == ACCOUNT_DENIED  # That error means that a view's definer is missing.
    has_reached_object = has_reached_object or mysql == VIEW_INVALID and ".v" not in difference.step.sql  # A program uses the view.
    if has_reached_object and difference.may_run_others and not names_no_more:
        # A stored program failed. The servers may check its tables in another order, but neither may name what is inside a view.
        names_no_more = all(difference.follows(rf"^CREATE .*(FUNCTION|PROCEDURE|TRIGGER) \S+ .*\.{name}\b")
                            for name in names_of(difference.tessera) - names_of(difference.mysql))
    if mysql not in (*DENIALS, VIEW_INVALID):
        return names_no_more or tessera in (*DENIALS, VIEW_INVALID) or mysql in UNWRITABLE and tessera in UNWRITABLE
    if tessera == VIEW_INVALID:  # This error confirms that the view exists, so MySQL's error must confirm that too.
        return names_no_more and (mysql in (VIEW_INVALID, COLUMN_DENIED, ROUTINE_DENIED) or bool(names_of(difference.mysql)))
    return names_no_more


def needs_select(difference):
    """Tessera demands SELECT on a table that the statement reads, and MySQL accepts a weaker privilege."""
    if "VIEW_DEFINITION" in difference.step.sql and not is_error(difference.tessera):  # The last column tells if the text is shown.
        hides_texts = all(row in rows_of(difference.mysql) or row[:-1] + "1" in rows_of(difference.mysql) for row in rows_of(difference.tessera))
        return hides_texts and len(difference.tessera) == len(difference.mysql) and difference.follows(r"GRANT SELECT \(\S+ ON \w+\.v")
    if not difference.is_refused_with(TABLE_DENIED, COLUMN_DENIED, VIEW_INVALID, NO_EXPLAIN):
        return False
    if re.match(r"(CREATE|ALTER) .*VIEW", difference.step.sql):
        return difference.follows(r"GRANT (?!SELECT|CREATE VIEW|role)\w+ .*ON ")
    if difference.runs(r"(CHECKSUM|ANALYZE|OPTIMIZE|LOCK) TABLE|SHOW CREATE VIEW|CREATE TABLE \S+ LIKE|NATURAL JOIN|USING \(id") and difference.follows(r"GRANT SELECT \("):
        return True
    if re.match(r"(ANALYZE|OPTIMIZE) TABLE", difference.step.sql):
        return difference.follows(r"GRANT INSERT \(")
    if re.match(r"SHOW CREATE TABLE \S+\.v\d", difference.step.sql):
        return difference.follows("GRANT SHOW VIEW")
    return re.match(r"CHECK TABLE|HANDLER|EXPLAIN .*\.v\d", difference.step.sql) or difference.runs(r"JOIN \S+ y SET")


def revoke_beyond_columns(difference):
    """The account revokes a privilege on a whole table, but holds it only on columns."""
    revoke = re.match(r"REVOKE (\w+) ON (\S+) ", difference.step.sql)
    return revoke and difference.is_refused_with(TABLE_DENIED) and difference.follows(rf"GRANT {revoke[1]} \(\S+ ON {re.escape(revoke[2])} ")


def unread_view_columns(difference):
    """The step reads a view whose definer may lack the privilege for one of its columns, or for the function in one."""
    return (difference.is_refused_with(VIEW_INVALID) and not is_error(difference.mysql) and difference.runs(r"FROM .*\bv\d")
            and difference.follows(r"GRANT SELECT \(\S+ ON \w+\.[tv]\d|VIEW .*\.f\d\(\) AS col_a"))


def password_in_procedure(difference):
    """A procedure has set a password. MySQL may have set an empty one instead, or that of another account."""
    if difference.is_refused_with(DATABASE_DENIED):
        return difference.runs(r"CALL ") and difference.follows(r"PROCEDURE .* SET PASSWORD =") and difference.follows(r"^CREATE .* CALL ")
    return difference.tessera == f"login error {ACCOUNT_DENIED}" and difference.follows(r"CREATE .*PROCEDURE .*(PASSWORD|IDENTIFIED BY) .*'\w")


def missing_account(difference):
    """MySQL accepts DEFAULT ROLE NONE for an account that does not exist."""
    return not is_error(difference.mysql) and difference.is_refused_with(ACCOUNT_FAULT) and difference.runs("DEFAULT ROLE NONE")


def dropped_routine(difference):
    """MySQL grants a privilege on a dropped routine, because the session still has the routine in its cache."""
    grant = re.match(r"GRANT .* ON (?:FUNCTION|PROCEDURE) ((\w+)\.\w+)", difference.step.sql)
    return grant and difference.is_refused_with(NO_SUCH_ROUTINE) and difference.follows(rf"^DROP (DATABASE {grant[2]}|.* {grant[1]})$")


def update_semantics(difference):
    """The servers differ in which views an UPDATE can change, and in the order of its rows. Privileges play no part in this."""
    if number_of(difference.mysql) == VIEW_READS_TARGET:
        return difference.runs(r"UPDATE \S+ x JOIN \S+\.v\d") and difference.follows(r"VIEW .* FROM (\S+) y\) AS col_b FROM \1")
    if difference.is_refused_with(SUBQUERY_READS_TARGET, VIEW_READS_TARGET):
        return difference.runs(r"UPDATE (\S+\.v\d x,|\S+ x, \S+\.v\d)") and difference.follows(r"VIEW .* y\) AS col_b")
    if difference.is_refused_with(NOT_UPDATABLE):
        reads_itself_or_view = r"VIEW .* FROM ((\S+) y\) AS col_b FROM \2|\S+\.v\d y\)|\S+ y\) AS col_b FROM \S+\.v\d)"
        return difference.runs(r"UPDATE \S+\.v\d |, \S+\.v\d y SET") and difference.follows(reads_itself_or_view)
    return (difference.step.sql == "SELECT @result" and difference.follows(r"^UPDATE (\S+) x, \1 y")
            and difference.follows(r"TRIGGER .* SET @result = OLD"))


def locks_through_views(difference):
    """Tessera refuses FOR UPDATE on a view whose definer may not lock the view's tables."""
    return difference.is_refused_with(VIEW_INVALID) and not is_error(difference.mysql) and difference.runs(r"\.v\d FOR UPDATE")


def nested_system_user(difference):
    """Tessera demands SYSTEM_USER to grant or revoke a role that holds SYSTEM_USER only through another role."""
    return (difference.is_refused_with(NEEDS_PRIVILEGE) and difference.runs(r"DEFAULT ROLE role|GRANT \w+ TO|REVOKE \w+ FROM")
            and difference.follows(r"GRANT SYSTEM_USER") and difference.follows(r"GRANT \w+ TO"))


def grant_with_update(difference):
    """MySQL lets an account grant and revoke any dynamic privilege if it may update the grant tables."""
    return (difference.is_refused_with(NEEDS_PRIVILEGE) and re.match(r"(GRANT|REVOKE) [A-Z]+_\w+ ON \*\.\*", difference.step.sql)
            and difference.follows(rf"GRANT UPDATE ON \*\.\* TO ({difference.step.account}|role)"))


def temporary_tables(difference):
    """The statement uses a temporary table of its own session, on which no privilege is needed."""
    mysql, tessera = number_of(difference.mysql), number_of(difference.tessera)

    def is_on_own_table(pattern):
        """The group of the pattern holds the table's name. Without a group, any table of the statement counts."""
        match = re.match(pattern, difference.step.sql)
        tables = match and (match.groups() or re.findall(r"\w+\.\w+", difference.step.sql))
        return any(difference.follows(f"CREATE TEMPORARY TABLE {table} ", difference.step.account) for table in tables or ())

    if mysql == tessera == CANNOT_REOPEN:
        return True
    return (mysql == TABLE_DENIED and tessera in (WRONG_OBJECT, TEMPORARY_IN_VIEW) and is_on_own_table(r"(?:CREATE|ALTER) .*VIEW ")
            or mysql is None and tessera is None and rows_of(difference.mysql) < rows_of(difference.tessera) and is_on_own_table(r"SHOW COLUMNS FROM (\S+)")
            or mysql == CANNOT_REOPEN and difference.may_run_others and difference.follows("^CREATE TEMPORARY", difference.step.account)
            or mysql == NO_SUCH_DATABASE and is_on_own_table(r"ALTER TABLE (\S+)")
            or mysql == NAMED_TWICE and is_on_own_table(r"CREATE TABLE (\S+) LIKE \1"))


def revoke_references(difference):
    """REVOKE REFERENCES names a table, and the grantee holds that privilege only on columns of the table."""
    revoke = re.match(r"REVOKE REFERENCES ON (\S+) FROM (\w+)", difference.step.sql)
    return (revoke and number_of(difference.mysql) == NO_SUCH_GRANT and difference.tessera == OK
            and difference.follows(rf"GRANT REFERENCES \(\S+ ON {re.escape(revoke[1])} TO {revoke[2]}"))


def grant_on_invalid_view(difference):
    """GRANT names columns of a view whose definer may not read the view's tables. Such a grant allows nothing while that lasts."""
    mysql = number_of(difference.mysql)
    is_invalid = mysql == VIEW_INVALID or mysql == COLUMN_DENIED and difference.step.account == ADMIN
    return is_invalid and (difference.tessera == OK or difference.is_refused_with(*DENIALS)) and re.match(r"GRANT \w+ \(\S+ ON \w+\.v", difference.step.sql)


RULES = {
    "dropped-account": dropped_account,
    "both-refuse": both_refuse,
    "needs-select": needs_select,
    "revoke-beyond-columns": revoke_beyond_columns,
    "unread-view-columns": unread_view_columns,
    "password-in-procedure": password_in_procedure,
    "missing-account": missing_account,
    "dropped-routine": dropped_routine,
    "locks-through-views": locks_through_views,
    "nested-system-user": nested_system_user,
    "grant-with-update": grant_with_update,
    "update-semantics": update_semantics,
    "temporary-tables": temporary_tables,
    "revoke-references": revoke_references,
    "grant-on-invalid-view": grant_on_invalid_view,
}


def rule_for(difference):
    """Returns the name of the rule that excuses the difference, or None."""
    return next((name for name, applies in RULES.items() if applies(difference) and difference.is_possible), None)
