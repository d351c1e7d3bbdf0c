"""Fuzzer cases that are derived from the parser's own grammar, so that a new rule is covered without a change here.

A statement that is random throughout nearly always fails at its first unknown name. Each statement therefore has one
target rule, and the targets go through all rules in turn. A random path leads from the target up to the start symbol.
The symbols beside that path mostly get a usual text, such as the name of a table that exists, or their shortest
derivation, in which every optional list is empty. A row can appear in place of any expression.
"""
import collections
import math
import random
import re

import pymysql

from generators import functions, grammar, places
from generators.case_runner import PATIENCE_SECONDS, CaseRunner, Step
from generators.watched_cluster import GONE, DiscardingConnection

# A row with one value fits the table `one`. The partitions of `parts` have the names that are drawn most often.
SCHEMA = [
    *places.SCHEMA,
    "CREATE TABLE one (id SERIAL INVISIBLE, a INT UNIQUE, b VARCHAR(20) INVISIBLE, j JSON INVISIBLE)",
    "CREATE TABLE parts (a INT, b VARCHAR(20)) PARTITION BY RANGE (a) (PARTITION a VALUES LESS THAN (0), PARTITION b VALUES LESS THAN (2))",
]
STATEMENTS_PER_CASE = 100  # The schema is created again after each case.
ER_UNSUPPORTED_PS = 1295
DEPTH_MAX = 12  # Below this depth, each symbol gets a usual text or its shortest derivation.

# The hand-written parsers in sql/parse/steps have no grammar, so these rules describe what they accept.
# A program cannot loop for ever, because each loop counts its turns. An event never runs, so that a case can be repeated.
STEPS_RULES = grammar.rules_of("""
start ::= statement.
start ::= program.
start ::= condition_statement.
start ::= other_statement.
program ::= CREATE definer_opt PROCEDURE NEW_NAME LP IN|OUT|INOUT VARIABLE type RP traits block.
program ::= CREATE definer_opt FUNCTION NEW_NAME LP VARIABLE type RP RETURNS type DETERMINISTIC traits function_body.
program ::= CREATE TRIGGER NEW_NAME BEFORE|AFTER INSERT|UPDATE|DELETE ON table_name FOR EACH ROW trigger_body.
program ::= CREATE EVENT NEW_NAME ON SCHEDULE schedule DISABLE DO block.
function_body ::= RETURN operand.
function_body ::= BEGIN declarations steps RETURN operand SEMICOLON END.
trigger_body ::= block.
trigger_body ::= SET NEW_COLUMN EQ expr.
trigger_body ::= SET NEW_COLUMN EQ NEW_COLUMN.
traits ::= .
traits ::= traits COMMENT text.
traits ::= traits SQL SECURITY INVOKER.
schedule ::= AT expr.
schedule ::= EVERY expr unit.
schedule ::= EVERY expr unit STARTS expr ENDS expr.
block ::= BEGIN declarations steps SET AT_NAME EQ VARIABLE SEMICOLON END.
declarations ::= DECLARE VARIABLE type initial SEMICOLON cursor handler.
initial ::= .
initial ::= DEFAULT expr.
cursor ::= DECLARE NEW_NAME CURSOR FOR query SEMICOLON.
handler ::= .
handler ::= DECLARE CONTINUE|EXIT HANDLER FOR SQLEXCEPTION|SQLWARNING|NOT_FOUND|SQLSTATE_VALUE step SEMICOLON.
steps ::= step SEMICOLON.
steps ::= steps step SEMICOLON.
step ::= statement.
step ::= condition_statement.
step ::= block.
step ::= BEGIN END.
step ::= SET VARIABLE EQ operand.
step ::= SELECT operand INTO VARIABLE|AT_NAME from_opt limit_opt.
step ::= CALL PROCEDURE_NAME LP operand COMMA VARIABLE RP.
step ::= OPEN NEW_NAME SEMICOLON FETCH NEW_NAME INTO VARIABLE.
step ::= OPEN|CLOSE NEW_NAME.
step ::= IF operand THEN steps ELSEIF operand THEN steps ELSE steps END IF.
step ::= CASE operand WHEN operand THEN steps END CASE.
step ::= CASE WHEN operand THEN steps ELSE steps END CASE.
step ::= WHILE NEXT_TURN AND LP operand RP DO steps END WHILE.
step ::= REPEAT steps UNTIL NOT NEXT_TURN OR operand END REPEAT.
operand ::= VARIABLE.
operand ::= expr.
condition_statement ::= SIGNAL SQLSTATE_VALUE.
condition_statement ::= SIGNAL|RESIGNAL SQLSTATE_VALUE SET MESSAGE_TEXT|MYSQL_ERRNO|TABLE_NAME EQ operand.
condition_statement ::= RESIGNAL.
condition_statement ::= GET CURRENT|STACKED DIAGNOSTICS AT_NAME|VARIABLE EQ NUMBER|ROW_COUNT.
condition_statement ::= GET DIAGNOSTICS CONDITION operand AT_NAME|VARIABLE EQ MESSAGE_TEXT|MYSQL_ERRNO.
other_statement ::= ALTER PROCEDURE|FUNCTION table_name traits.
other_statement ::= DROP PROCEDURE|FUNCTION|TRIGGER|EVENT if_exists table_name.
other_statement ::= CREATE|ALTER TABLESPACE ident ADD DATAFILE text INITIAL_SIZE equal_opt number.
other_statement ::= DROP TABLESPACE ident.
other_statement ::= BINLOG text.
other_statement ::= STOP REPLICA channel_opt.
other_statement ::= CHANGE REPLICATION SOURCE TO SOURCE_PORT|SOURCE_USER|SOURCE_DELAY EQ literal channel_opt.
other_statement ::= CHANGE REPLICATION SOURCE TO IGNORE_SERVER_IDS EQ LP values_opt RP channel_opt.
other_statement ::= CHANGE REPLICATION FILTER REPLICATE_DO_DB|REPLICATE_DO_TABLE|REPLICATE_REWRITE_DB EQ LP values_opt RP.
""")

# A path prefers the rules of the nonterminals with a large weight. The default is 1.
PATH_WEIGHTS = {"step": 0.1, "handler": 0.1, "cursor": 0.2, "bound_expr": 0.05, "show": 0.1, "explainable": 0.2, "schedule": 0.3,
                "other_statement": 0.05, "condition_statement": 0.2, "create_set": 0.1, "create_set_left": 0.05, "create_body": 0.1, "named_exprs": 0.1, "select_item": 15, "where_opt": 15, "value": 8, "order_items": 3, "having_opt": 3,
                "select_head": 50, "query_statement": 2, "operand": 3, "primary_body": 5, "select": 50}

SETTINGS = "sql_mode time_zone autocommit foreign_key_checks div_precision_increment group_concat_max_len lc_time_names".split()
COLUMNS = "id a a a b b c d e j z z z".split()  # Each case adds the column z to t, with another type.
TABLES = ["t"] * 12 + "u u few w both_ own one parts".split()
ROWS = ("(1, 2)", "ROW(a, b)", "('!', '?')", "((1, 2), 3)", "(NULL, NULL)", "(SELECT 1, 2)", "(SELECT a, b FROM u LIMIT 1)")
CONSTANTS = [arg for arg in functions.ARGS if not re.match(r"[tu]\.|\?", arg)] + ["POINT(1, 2)", "(SELECT g FROM u LIMIT 1)"]
SUBQUERIES = ["(SELECT MAX(b) FROM u)", "(SELECT MIN(z) FROM t)", "(SELECT u.a FROM u WHERE u.id = t.id)", "(VALUES ROW('a%'))"]
EXPRESSIONS = {"expr", "comparison", "predicate", "term", "primary"}

# The texts of the tokens that are not keywords. A token that is missing here and in keyword.def is an error.
SPELLINGS = {token: [text] for token, text in zip(*[iter("""
    LP ( RP ) LBRACE { RBRACE } COMMA , DOT . SEMICOLON ; STAR * PLUS + MINUS - SLASH / PERCENT % CARET ^ TILDE ~ BANG !
    PIPE | AMPERSAND & CONCAT || SHIFT_LEFT << SHIFT_RIGHT >> EQ = NE <> LT < LE <= GT > GE >= NULL_SAFE_EQ <=> ASSIGN :=
    ARROW -> ARROW_TEXT ->> PARAMETER ? EMPTY_NAME `` NOT_HIGH NOT DATE_PREFIX DATE TIME_PREFIX TIME FROM_FIRST FROM
    TIMESTAMP_PREFIX TIMESTAMP IGNORE_NULLS IGNORE INTERVAL_CALL INTERVAL ON_DUPLICATE ON USER_CALL USER WITH_ROLLUP WITH
    NEW_NAME x VARIABLE v PROCEDURE_NAME p""".split())] * 2)} | {
    "INTEGER_NUMBER": "0 1 1 1 2 2 3 6 10 65 255 256 65536 4294967296 18446744073709551615".split(),
    "DECIMAL_NUMBER": ["1.5", "0.0", "18446744073709551616"],
    "FLOAT_NUMBER": ["1e0", "1e308"],
    "TEXT_STRING": [arg for arg in CONSTANTS if arg[0] == "'"] + ["''", "'a'", "'$'", "'$[*]'", "'2024-02-29'"] * 4,
    "NATIONAL_STRING": ["N''", "N'é'"],
    "HEX_STRING": ["x''", "0x01", "x'FF00'", "0xFFFFFFFFFFFFFFFFFF"],
    "BIT_STRING": ["b''", "b'1'", "0b100000000"],
    "INTRODUCER": ["_binary", "_latin1", "_utf8mb4", "_utf16", "_gbk"],
    "AT_NAME": ["@v", "@w", "@n", "@v", "@w", "@``"],
    "SYSTEM_VARIABLE": [f"@@{scope}{name}" for scope in ("", "session.", "global.") for name in SETTINGS],
    "HINT": [f"/*+ {hint} */" for hint in ("", "NO_INDEX(t)", "INDEX(t a)", "JOIN_ORDER()", "NO_MERGE()", "SET_VAR()", "QB_NAME()")],
    "PACKED_ROWS": ["(), ()", "(7), (NULL)", "(7, 1, 'a', 1.5, NULL, 1e0, '[]')"],
    "NEW_COLUMN": [f"{row}.{column}" for row in ("NEW", "NEW", "OLD") for column in "a b c d e j n s g h y w k".split()],
    "NOT_FOUND": ["NOT FOUND"],
    "SQLSTATE_VALUE": ["SQLSTATE '45000'", "SQLSTATE '01000'", "SQLSTATE '02000'"],
    "NEXT_TURN": ["(@turns := IFNULL(@turns, 0) + 1) < 4"],
}

# The usual texts of nonterminals, which let a statement get past the resolution of names.
USUAL = {
    "statement": ["UPDATE u SET h = v", "INSERT INTO own (b) VALUES (v)", "SET @w = v"],
    "insert_head": ["INSERT INTO one", "INSERT IGNORE one", "REPLACE one"],
    "insert_rows": ["(1)"],
    "row_values": ["ROW(1)", "ROW(1)", "ROW()"],
    "plain_call": ["SUM(a)", "COUNT(*)", "ROW_NUMBER()", "LAG(b)", "NTH_VALUE(j, 2)", "MAX(d)"],
    "limit_value": ["1", "2"],
    "number": ["0", "1", "2", "6", "255"],
    "into_variable": ["@v"],
    "column": COLUMNS,
    "column_definition": ["k INT", "a BIGINT", "b VARCHAR(9)", "j JSON"],
    "alter_table_head": ["ALTER TABLE t"] * 3 + ["ALTER TABLE parts"] * 2 + ["ALTER TABLE own"],
    "table_elements": ["id INT, a INT, b VARCHAR(20), c DECIMAL(9, 2), d DATETIME, e DOUBLE, j JSON"],
    "create_body": ["(id INT, a INT, b VARCHAR(20))"],
    "from_opt": ["FROM t"] * 5 + ["", "FROM t JOIN u USING (id, a, b)"],
    "query": ["SELECT a FROM u", "SELECT b FROM t", "SELECT j FROM t", "SELECT 1"],
    "body": ["SELECT a FROM u", "SELECT 1", "VALUES ROW(1)"],
    "select_items": ["a", "b", "1"],
    "derived_alias": ["q"],
    "table_alias": ["", "q"],
    "insert_columns": ["(a)", "(b)", "(j)", "()"],
    "charset_name": "utf8mb4 latin1 binary utf16 gbk ascii".split(),
    "collation_name": "utf8mb4_bin utf8mb4_0900_ai_ci latin1_swedish_ci binary utf16_bin utf8mb4_ja_0900_as_cs_ks utf8mb4_zh_0900_as_cs tis620_thai_ci utf8mb4_da_0900_as_cs".split(),
    "account": ["x", "x", "y@localhost", "''"],
    "privilege": ["SELECT", "ALL", "UPDATE (a)", "EXECUTE", "BACKUP_ADMIN", "x"],
    "type": """TINYINT; INT UNSIGNED; BIGINT; DECIMAL(65, 30); DECIMAL(3, 1); FLOAT; DOUBLE(5, 2); BIT(9); YEAR; DATE; TIME(3);
        DATETIME; TIMESTAMP(6); CHAR(0); CHAR(3); VARCHAR(30); VARCHAR(9) CHARSET utf16; BINARY(2); VARBINARY(9); TEXT; LONGBLOB;
        ENUM('a', 'x'); SET('a', 'p'); JSON; JSON; GEOMETRY; POINT""".replace("\n        ", " ").split("; "),
}

# The names that may follow a word. Any other name is taken from the list for its rule, or else is that of a column.
NAMES_AFTER = {"DATABASE": ["f", "x"], "SCHEMA": ["f", "x"], "USE": ["f"], "CALL": ["p"], "PROCEDURE": ["p"], "FUNCTION": ["twice"],
               "ALGORITHM": ["MERGE", "TEMPTABLE", "COPY", "INPLACE", "INSTANT"], "PARSER": ["ngram"], "VIEW": ["x", "x", "few"],
               "ENGINE": ["InnoDB", "MyISAM", "MEMORY"], "FORMAT": ["TREE", "JSON", "TRADITIONAL"], "{": ["d", "ts", "OJ"]}
NAMES_IN = {"table_name": TABLES, "delete_target": TABLES, "select_item": TABLES, "grant_object": TABLES, "set_item": SETTINGS,
            "handler_way": ["NEXT", "PREV"], "flush_item": ["PRIVILEGES", "STATUS", "LOGS", "ERROR"], "now_call": ["NOW"],
            "show": ["COUNT"], "limit_value": ["v"], "into_variable": ["v"], "reset_item": ["GTIDS"]}
AGGREGATES = "COUNT SUM AVG MIN MAX GROUP_CONCAT BIT_OR STD JSON_ARRAYAGG JSON_OBJECTAGG twice seen".split()

# The statements that use a new object and drop it. Each {} becomes a constant.
USES = {
    "PROCEDURE": ["SET @turns = 0, @x = {}", "CALL x(@x)", "SET @x = {}", "CALL x(@x)", "SHOW CREATE PROCEDURE x", "DROP PROCEDURE x"],
    "FUNCTION": ["SELECT x({})", "SELECT x({}), x(NULL)", "SELECT x(a), x(b), x(d), x(j) FROM t", "DROP FUNCTION x"],
    "TRIGGER": ["INSERT INTO t (a) VALUES (5)", "UPDATE t, u SET t.a = 3, u.y = 2000 WHERE t.id = u.id",
                "REPLACE INTO u (id) VALUES (3)", "DELETE FROM t WHERE id > 4", "DROP TRIGGER x"],
    "EVENT": ["SHOW CREATE EVENT x", "DROP EVENT x"],
    "VIEW": ["TABLE x", "SHOW CREATE VIEW x", "DESCRIBE x", "DROP VIEW x"],
    "TABLE": ["INSERT IGNORE INTO x VALUES (), ()", "INSERT INTO x (a) VALUES ({})", "TABLE x", "SHOW CREATE TABLE x",
              "ALTER TABLE x FORCE", "DROP TABLE x"],
}
CREATED = re.compile(rf"CREATE .*?\b({'|'.join(USES)}) (?:IF NOT EXISTS )?x\b")
USES_OF_ALTERED = ["INSERT IGNORE INTO t VALUES ()", "UPDATE IGNORE t SET a = {}", "TABLE t", "SHOW CREATE TABLE t"]
# After these statements, most others would fail for a reason that is not their own.
HINDERS = re.compile(r"(LOCK|XA|SET(?! @\w)|FLUSH .*(LOCK|EXPORT)|(DROP|ALTER) (DATABASE|SCHEMA))\b")
ENDS_SESSION = re.compile(r"\b(KILL|RELEASE)\b")


def weight_of(rule):
    """A path prefers short rules, because each further symbol may make the statement fail before its target is reached."""
    return PATH_WEIGHTS.get(rule.head, 1) / len(rule.body) ** 2


class Grammar:
    def __init__(self):
        parser_rules, self.words = grammar.parser_rules(), grammar.keywords() | SPELLINGS
        self.functions = functions.names()
        self.rules_of, self.uses = collections.defaultdict(list), collections.defaultdict(list)
        for rule in parser_rules + STEPS_RULES:
            self.rules_of[rule.head].append(rule)
        self.rules = self.rules_below("start")
        for rule in self.rules:
            for place, symbol in enumerate(rule.body):
                self.uses[symbol].append((rule, place))
        unspelled = {symbol for rule in set(parser_rules) & set(self.rules) for symbol in rule.body} - {*self.words, *self.rules_of}
        if unspelled:
            raise RuntimeError(f"add these tokens to SPELLINGS: {sorted(unspelled)}")
        self.shortest = self.shortest_rules()

    def rules_below(self, top):
        heads = [top]
        for head in heads:
            symbols = dict.fromkeys(symbol for rule in self.rules_of[head] for symbol in rule.body)
            heads += [symbol for symbol in symbols if symbol in self.rules_of and symbol not in heads]
        return [rule for head in heads for rule in self.rules_of[head]]

    def shortest_rules(self):
        """Returns the rules of each nonterminal that derive the fewest words."""
        sizes, before = dict.fromkeys(self.rules_of, math.inf), None

        def size_of(rule):
            return sum(sizes.get(symbol, 1) for symbol in rule.body)

        while sizes != before:
            before, sizes = sizes, {head: min(map(size_of, rules)) for head, rules in self.rules_of.items()}
        return {head: [rule for rule in rules if size_of(rule) == sizes[head]] for head, rules in self.rules_of.items()}

    def path_to(self, rng, head, visits_left):
        """Returns random pairs of a rule and a place in it that lead from the start symbol to `head`, or None."""
        if head == "start":
            return []
        if visits_left[head] == 0:
            return None
        visits_left[head] -= 1
        for rule, place in sorted(self.uses[head], key=lambda use: rng.expovariate(weight_of(use[0]))):
            path = self.path_to(rng, rule.head, visits_left)
            if path is not None:
                return [*path, (rule, place)]
        return None


class Derivation:
    """Derives one statement that contains the rule `target`. If `row_place` is not None, that symbol of it becomes a row."""

    def __init__(self, rules, rng, target, row_place):
        self.grammar, self.rng, self.words = rules, rng, []
        self.variety = rng.choice((0, 0.05, 0.25))  # The probability that a symbol beside the path gets a random rule.
        visits = rng.choice((1, 1, 1, 2))
        path = rules.path_to(rng, target.head, collections.defaultdict(lambda: visits))
        path.append((target, row_place))
        self.in_program = any(rule.head == "program" for rule, _ in path)
        self.has_placeholders = not self.in_program and rng.random() < 0.3
        self.has_rows = rng.random() < 0.1
        self.follow(path)

    def text(self):
        """A space before a parenthesis would turn some function names into identifiers."""
        return re.sub(r"(?<=[a-z_]) \. | (?=\()", lambda match: match[0].strip(), " ".join(filter(None, self.words)))

    def follow(self, path):
        if not path:
            self.words.append(self.rng.choice(ROWS))
            return
        rule, place = path[0]
        for at in range(len(rule.body)):
            if at == place:
                self.follow(path[1:])
            else:
                self.add(rule, at, depth=0)

    def add(self, rule, at, depth):
        symbol, rng = rule.body[at], self.rng
        if symbol == "IDENT":
            self.words.append(self.name(rule, at))
        elif symbol not in self.grammar.rules_of:
            self.words.append(rng.choice(self.grammar.words.get(symbol, [symbol])))
        elif depth < DEPTH_MAX and rng.random() < (0.8 if symbol in ("step", "operand") else self.variety):
            self.expand(rng.choice(self.grammar.rules_of[symbol]), depth + 1)
        elif symbol in EXPRESSIONS:
            self.words.append(self.operand())
        elif symbol in USUAL:
            self.words.append(rng.choice(USUAL[symbol]))
        else:
            self.expand(rng.choice(self.grammar.shortest[symbol]), depth + 1)

    def expand(self, rule, depth):
        for at in range(len(rule.body)):
            self.add(rule, at, depth)

    def operand(self):
        rng = self.rng
        if self.has_rows and rng.random() < 0.4:
            return rng.choice(ROWS)
        if self.has_placeholders and rng.random() < 0.5:
            return "?"
        if rng.random() < self.variety:
            return f"({places.bare(rng.choice(places.EXPRESSIONS))})"
        names = ["v"] if self.in_program else COLUMNS
        return rng.choice(rng.choice((names, names, ["1", "2", "NULL", "'a'"], CONSTANTS, CONSTANTS, SUBQUERIES)))

    def name(self, rule, at):
        rng, dots = self.rng, rule.body[at:].count("DOT")
        before = [word for word in self.words[-8:] if word not in ("", "=", "IF", "NOT", "EXISTS")] or [""]
        if dots > 0:
            return "f" if dots == 2 or rule.head in ("table_name", "plain_call", "grant_object") else "t"
        if rule.head == "plain_call":
            return rng.choice(rng.choice((AGGREGATES, self.grammar.functions)))
        if rule.head == "table_name" and "CREATE" in before[-3:] and before[-1] == "TABLE" and "SHOW" not in before:
            return "x"
        return rng.choice(NAMES_AFTER.get(before[-1]) or NAMES_IN.get(rule.head, COLUMNS))


class UnrestrictedRunner(CaseRunner):
    """Runs the steps as an account that may do everything but stop the server. Root undoes what they have done."""

    def prepare(self):
        self.close()
        with self.watched.connect(read_timeout=PATIENCE_SECONDS) as root, root.cursor() as cursor:
            names = (*SETTINGS, "transaction_isolation", "transaction_read_only")
            for scope in ("GLOBAL", "SESSION"):
                cursor.execute("SET " + ", ".join(f"{scope} {name} = DEFAULT" for name in names))
            cursor.execute("SELECT user, host FROM mysql.user WHERE user <> 'root' AND user NOT LIKE 'mysql.%'")
            for account in cursor.fetchall():
                cursor.execute("DROP USER %s@%s", account)
            cursor.execute("SELECT schema_name FROM information_schema.schemata WHERE schema_name IN ('f', 'x')")
            for (database,) in cursor.fetchall():
                cursor.execute(f"ALTER DATABASE {database} READ ONLY = 0")
                cursor.execute(f"DROP DATABASE {database}")
            for statement in ("CREATE USER fuzzer, x", "GRANT ALL ON *.* TO fuzzer WITH GRANT OPTION", "REVOKE SHUTDOWN ON *.* FROM fuzzer"):
                cursor.execute(statement)
        self.connection = self.watched.connect("fuzzer", DiscardingConnection, read_timeout=PATIENCE_SECONDS)
        for statement in self.schema:
            self.connection.query(statement)

    def judge(self, step, error):
        """A statement may end its own session, also from inside a stored program."""
        if error.args[0] in GONE and any(ENDS_SESSION.search(each.text) for each in list(self.history)[-8:]):
            try:
                self.prepare()
                return error.args[0]
            except pymysql.err.MySQLError:
                pass
        return super().judge(step, error)


class Derivations:
    name, runner_type = "grammar", UnrestrictedRunner

    def __init__(self, options, known):
        self.seed, self.grammar = options.seed, Grammar()
        rules = self.grammar.rules
        # The rules of queries can appear in many places, and those of stored programs must meet many types.
        again = self.grammar.rules_below("query") * 2 + [rule for rule in rules if rule.head in ("function_body", "step")] * 10
        rows = [(rule, at) for rule in rules for at, symbol in enumerate(rule.body) if symbol in EXPRESSIONS | {"exprs"}]
        self.targets = [(rule, None) for rule in rules + again] + rows * 5
        random.Random(options.seed).shuffle(self.targets)

    def begin(self, runner):
        """Does nothing, because the cases need only the schema."""

    def case(self, runner, number):
        types = USUAL["type"]
        adding = [Step("text", f"ALTER TABLE t ADD z {types[(self.seed + number) % len(types)]} INVISIBLE"),
                  Step("text", "UPDATE IGNORE t SET z = CONCAT(id)")]
        runner.run(adding)
        for index in range(number * STATEMENTS_PER_CASE, (number + 1) * STATEMENTS_PER_CASE):
            rng = random.Random(f"{self.seed} grammar {index}")
            text = Derivation(self.grammar, rng, *self.targets[index % len(self.targets)]).text()
            values = tuple(rng.choice(functions.VALUES) for _ in range(places.parameters_of(text)))
            way = rng.choice(("execute", "binary") if values else ("text",) * 6 + ("execute", "binary"))
            (answer,) = runner.run([Step(way, text, values)])
            if answer == ER_UNSUPPORTED_PS:
                (answer,) = runner.run([Step("text", text, values)])
            if isinstance(answer, int):
                continue
            created = CREATED.match(text)
            uses = USES[created[1]] if created else USES_OF_ALTERED if text.startswith("ALTER TABLE t ") else []
            for use in uses:
                runner.run([Step("text", use.format(rng.choice(CONSTANTS)))])
            if HINDERS.match(text):
                runner.prepare()
                runner.run(adding)
        runner.prepare()
