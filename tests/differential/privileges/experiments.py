"""Experiments that excuse a difference by showing that MySQL contradicts itself.

An experiment plays the case on MySQL again, up to the step that differs. Just before that step it makes a change that, according
to the manual, has no effect on what an account may do. If MySQL then answers as Tessera did, its first answer was a bug of MySQL.
Each experiment has a row with its name in docs/reference/mysql-privileges.md.
"""
import collections
import contextlib
import re

from case import ADMIN, DATABASES, SPARE_DATABASE, USERS, Case, Retry, is_error
from shared import SqlError

DATA_PRIVILEGES = {"SELECT", "INSERT", "UPDATE", "DELETE"}
EXPLAINS_VIEW = re.compile(r"EXPLAIN .*\.v\d")
CREATES_TRIGGER = re.compile(r"^CREATE (DEFINER = \w+ )?TRIGGER ")
TABLE_GRANT = re.compile(r"GRANT .* ON `(\w+)`\.`(\w+)` TO")
SHOWS_GRANTS = re.compile(r"GRANTS|_PRIVILEGES|_ROLES?\b|^SET ROLE")


def attempt(session, sql):
    """Returns the answer, or None after an error. Errors are expected, because a case may have dropped any account or object."""
    with contextlib.suppress(SqlError):
        return session.query(sql)


def active_roles(session):
    answer = attempt(session, "SELECT CURRENT_ROLE()") if session else None
    return [] if not answer or answer[0][0] == "NONE" else answer[0][0].split(",")


def grants_of(mysql, user, roles=()):
    """Returns the lines of SHOW GRANTS, which include the privileges of the given roles."""
    return [row[0] for row in attempt(mysql.root, f"SHOW GRANTS FOR {user}" + (f" USING {','.join(roles)}" if roles else "")) or ()]


def database_grants(grants):
    """Returns the privileges for each database pattern in lines of SHOW GRANTS."""
    found = collections.defaultdict(set)
    for line in grants:
        if grant := re.match(r"GRANT (.*) ON `(\S+)`\.\* TO \S+( WITH GRANT OPTION)?", line):
            found[grant[2]] |= {*grant[1].split(", "), *["GRANT OPTION"] * bool(grant[3])}
    return found


def matches(pattern, database):
    return re.fullmatch(re.sub(r"\\_|[_%]", lambda token: {"_": ".", "%": ".*"}.get(token[0], "_"), pattern), database)


def rank_without_roles(pattern):
    """Of the patterns that match a database, MySQL uses the one with the lowest rank. A late first wildcard wins here."""
    wildcard = re.search(r"(?<!\\)[_%]", pattern)
    return -wildcard.start() if wildcard else -1000


def rank_with_roles(pattern):
    """While a role is active, a name without _ and % wins, and otherwise the first pattern in byte order."""
    return bool(re.search("[_%]", pattern)), pattern


def replace_patterns(mysql, user, grants, rank):
    """Replaces the user's grants on patterns by one grant on each database, with the privileges that count there."""
    held = database_grants(grants)
    for pattern in database_grants(grants_of(mysql, user)):
        mysql.root.query(f"GRANT SELECT ON `{pattern}`.* TO {user} WITH GRANT OPTION; REVOKE GRANT OPTION ON `{pattern}`.* FROM {user}; "
                         f"REVOKE ALL ON `{pattern}`.* FROM {user}")
    for database in (*DATABASES, SPARE_DATABASE):
        for privilege in held[min((pattern for pattern in held if matches(pattern, database)), key=rank, default="")]:
            mysql.root.query(f"GRANT {privilege} ON {literal(database)} TO {user}")


def literal(database):
    return "`" + database.replace("_", r"\_") + "`.*"


def refresh(session):
    """Activates again those active roles that are still granted. SET ROLE makes the session read its privileges anew."""
    if session:
        roles = [role for role in active_roles(session) if attempt(session, f"SET ROLE {role}") is not None]
        attempt(session, f"SET ROLE {','.join(roles) or 'NONE'}")


def empty_caches(mysql, step):
    """Creating a procedure empties every session's cache of routines, and FLUSH TABLES empties the cache of triggers."""
    mysql.root.query("FLUSH PRIVILEGES; FLUSH TABLES; CREATE PROCEDURE mysql.unused() DO 0; DROP PROCEDURE mysql.unused")
    refresh(mysql.sessions.get(step.account))


def replace_roles(mysql, step):
    """Grants each user the privileges of its roles directly, and deactivates the roles. For the step's account these are the
    roles of its session. The other users can only act as definers, so their default roles count."""
    for user in USERS:
        session = mysql.sessions.get(user) if user == step.account else None
        defaults = mysql.root.query(f"SELECT DEFAULT_ROLE_USER FROM mysql.default_roles WHERE USER = '{user}'")
        if roles := active_roles(session) if session else [row[0] for row in defaults]:
            grants = grants_of(mysql, user, roles)
            for line in grants:
                attempt(mysql.root, line)
            replace_patterns(mysql, user, grants, rank_with_roles)
        attempt(mysql.root, f"SET DEFAULT ROLE NONE TO {user}")
        if session:
            attempt(session, "SET ROLE NONE")


def move_grants_to_tables(mysql, step):
    """Replaces SELECT, INSERT, UPDATE and DELETE on databases and on *.* by the same privileges on each table and view.

    The case may name a table that does not exist. MySQL accepts a grant on such a table only together with CREATE."""
    names = set(re.findall(r"(\w+)\.([tv]\d)", mysql.case.text() + step.sql))
    for user in USERS:
        replace_patterns(mysql, user, grants_of(mysql, user), rank_without_roles)
        for line in grants_of(mysql, user):
            if not (grant := re.match(r"GRANT (.*) ON (\S+\.\*) TO", line)):
                continue
            if moved := ", ".join(DATA_PRIVILEGES if grant[1] == "ALL PRIVILEGES" else DATA_PRIVILEGES & set(grant[1].split(", "))):
                mysql.root.query(f"REVOKE {moved} ON {grant[2]} FROM {user}")
                for table in (f"{database}.{name}" for database, name in names if grant[2] in ("*.*", literal(database))):
                    if attempt(mysql.root, f"GRANT {moved} ON {table} TO {user}") is None:
                        attempt(mysql.root, f"GRANT CREATE, {moved} ON {table} TO {user}; REVOKE CREATE ON {table} FROM {user}")
    refresh(mysql.sessions.get(step.account))


def revoke_from_reader(mysql, step):
    """Revokes the account's grants on the tables and views that the step does not name. Fewer grants must never allow more."""
    for line in grants_of(mysql, step.account) if step.account != ADMIN else ():
        if (grant := TABLE_GRANT.match(line)) and f"{grant[1]}.{grant[2]}" not in step.sql:
            attempt(mysql.root, f"REVOKE ALL ON {grant[1]}.{grant[2]} FROM {step.account}")


def use_default_roles(mysql, step):
    """SET ROLE NONE comes first, because SET ROLE DEFAULT alone keeps the global privileges of roles if there is no default role."""
    if session := mysql.sessions.get(step.account):
        attempt(session, "SET ROLE NONE; SET ROLE DEFAULT")


def grant_execute(mysql, step):
    attempt(mysql.root, f"GRANT EXECUTE ON *.* TO {step.account}")
    refresh(mysql.sessions.get(step.account))


def check_views_again(mysql):
    """An ALTER of a table makes MySQL check the views on it. Every user has SELECT on *.* for that moment only."""
    lacking = [user for user in USERS if attempt(mysql.root, f"SELECT 1 FROM mysql.user WHERE User = '{user}' AND Select_priv = 'N'")]
    for user in lacking:
        mysql.root.query(f"GRANT SELECT ON *.* TO {user}")
    databases = ", ".join(f"'{database}'" for database in (*DATABASES, SPARE_DATABASE))
    for (table,) in mysql.root.query("SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES "
                                     f"WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA IN ({databases})"):
        attempt(mysql.root, f"ALTER TABLE {table} COMMENT ''")
    for user in lacking:
        mysql.root.query(f"REVOKE SELECT ON *.* FROM {user}")


def after_changes(mysql, difference, *changes):
    """Plays the steps before the difference, makes the changes, and returns the outcome of the step that differs."""
    mysql.play(difference.case.first_steps(difference.at))
    for change in changes:
        change(mysql, difference.step)
    return mysql.play_step(difference.step)


def after_steps(mysql, difference, steps):
    """Plays these steps in place of those before the difference, and returns the outcome of the step that differs."""
    return mysql.play(Case(difference.case.name, (*steps, difference.step)))[-1]


def with_empty_functions(steps):
    return (step._replace(sql=re.sub("BEGIN .*; RETURN", "BEGIN RETURN", step.sql)) for step in steps)


# Each experiment returns MySQL's outcome of the step, or None if it does not fit the difference. The first four build on each
# other, because one step can meet several bugs of MySQL.

def stale_caches(mysql, difference):
    return after_changes(mysql, difference, empty_caches)


def roles_as_grants(mysql, difference):
    """This experiment and the next two change the grants themselves, so they do not fit a step that shows grants or roles."""
    if SHOWS_GRANTS.search(difference.step.sql) or not difference.follows(r"GRANT \w+ TO"):
        return None
    return after_changes(mysql, difference, empty_caches, replace_roles)


def may_lose_grants(difference):
    """An experiment that revokes privileges cannot show that Tessera was right to refuse what MySQL allowed."""
    return not SHOWS_GRANTS.search(difference.step.sql) and (is_error(difference.mysql) or not difference.is_stricter)


def mixed_levels(mysql, difference):
    if not may_lose_grants(difference):
        return None
    return after_changes(mysql, difference, empty_caches, replace_roles, move_grants_to_tables)


def reader_hides_columns(mysql, difference):
    if not may_lose_grants(difference) or not difference.runs(r"\.v\d"):
        return None
    return after_changes(mysql, difference, empty_caches, replace_roles, move_grants_to_tables, revoke_from_reader)


def revoked_role(mysql, difference):
    """Each session reads its privileges anew before every step, because a lost role may have changed what an earlier step did."""
    if not difference.follows(r"^(DROP ROLE|DROP USER|REVOKE \w+ FROM)"):
        return None
    mysql.play(difference.case.first_steps(0))
    for step in difference.case.steps[:difference.at + 1]:
        refresh(mysql.sessions.get(step.account))
        outcome = mysql.play_step(step)
    return outcome


def own_definer_roles(mysql, difference):
    """The session switches to its default roles, with which a program of its own should have run in the first place."""
    account, program = difference.step.account, "(TRIGGER|PROCEDURE|FUNCTION)"
    is_definer = difference.follows(f"^CREATE DEFINER = {account} {program}") or difference.follows(f"^CREATE {program}", account)
    if not is_definer or not difference.may_run_others:
        return None
    return after_changes(mysql, difference, empty_caches, use_default_roles)


def functions_of_inner_views(mysql, difference):
    """The creator of a view gets EXECUTE, which only the definer of the inner view should need."""
    inner = re.findall(r"\w+\.v\d", difference.step.sql.partition(" AS ")[2])
    if not re.match(r"(CREATE|ALTER) .*VIEW", difference.step.sql) or re.search(r"\.f\d\(", difference.step.sql):
        return None
    if not any(difference.follows(rf"^CREATE (?!.*INVOKER).*VIEW {view} ") for view in inner):
        return None
    return after_changes(mysql, difference, grant_execute)


def explain_runs_functions(mysql, difference):
    """If the step explains a view, the stored functions lose their statements. Otherwise all such EXPLAIN steps are left out."""
    steps = difference.case.steps[:difference.at]
    if not difference.follows(r"VIEW .*\.f\d\("):
        return None
    if EXPLAINS_VIEW.match(difference.step.sql):
        return after_steps(mysql, difference, with_empty_functions(steps))
    return after_steps(mysql, difference, (step for step in steps if not EXPLAINS_VIEW.match(step.sql)))


def views_marked_invalid(mysql, difference):
    """No definer is dropped, the stored functions lose their statements, and the views are checked again while their definers may
    read everything. MySQL then has no such reason to mark a view as invalid."""
    if not re.search(r"^SHOW COLUMNS|information_schema\.COLUMNS", difference.step.sql) or not difference.follows("^CREATE .*VIEW"):
        return None
    drops_other = re.compile(rf"(DROP|RENAME) USER (?!{difference.step.account})")
    steps = (step for step in difference.case.steps[:difference.at] if not drops_other.match(step.sql))
    mysql.play(Case(difference.case.name, tuple(with_empty_functions(steps))))
    check_views_again(mysql)
    return mysql.play_step(difference.step)


def failed_statements(mysql, difference):
    """The failed steps are left out, because a statement that MySQL refuses later than Tessera may have set the variable."""
    if not difference.step.sql.endswith("SELECT @result"):
        return None
    played = zip(difference.case.steps[:difference.at], difference.history)
    return after_steps(mysql, difference, (step for step, outcome in played if not is_error(outcome)))


def failed_trigger(mysql, difference):
    """The triggers are left out. If MySQL's error then goes away, a trigger has caused it, and the outcome says so.
    An outcome omits the names that the statement has too, so it may hide that the error concerns a table of the trigger."""
    if not (is_error(difference.mysql) and is_error(difference.tessera) and difference.follows(CREATES_TRIGGER.pattern)):
        return None
    steps = (step for step in difference.case.steps[:difference.at] if not CREATES_TRIGGER.match(step.sql))
    return None if after_steps(mysql, difference, steps) == difference.mysql else f"{difference.mysql} trigger"


EXPERIMENTS = {
    "stale-caches": stale_caches,
    "roles-as-grants": roles_as_grants,
    "mixed-levels": mixed_levels,
    "reader-hides-columns": reader_hides_columns,
    "revoked-role": revoked_role,
    "own-definer-roles": own_definer_roles,
    "functions-of-inner-views": functions_of_inner_views,
    "explain-runs-functions": explain_runs_functions,
    "views-marked-invalid": views_marked_invalid,
    "failed-statements": failed_statements,
    "failed-trigger": failed_trigger,
}


def retries(mysql, difference):
    """Yields a Retry for each experiment that fits the difference. An experiment runs only when the caller asks for its result."""
    for name, experiment in EXPERIMENTS.items():
        if outcome := experiment(mysql, difference):
            yield Retry(name, outcome)
