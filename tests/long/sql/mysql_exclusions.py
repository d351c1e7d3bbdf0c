"""The parts of MySQL's test suite that mysql_suite.py does not play, does not judge, or allows to differ."""
import hashlib
import pathlib
import re

KNOWN = pathlib.Path(__file__).with_name("mysql_suite.known")


def any_of(*patterns):
    return re.compile("|".join(patterns), re.I | re.S)


# A test that includes one of these files needs another kind of server.
UNFIT_INCLUDE = any_of(
    r"have_debug|big_test|/windows",
    r"master-slave|rpl[/_]init",
    r"have_\w*(plugin|component|udf|keyring|hypergraph|valgrind)",
    r"have_(archive|blackhole|federated)")

# These include files examine or control the server's process. The test continues without them.
IGNORED_INCLUDE = any_of(
    r"(^|/)(have_|not_|no_|force_myisam)",
    r"(^|/)\w*((restart|shutdown|start|kill)_\w*mysqld|binlog)",
    r"(^|/)(wait_|count_sessions|assert|search_pattern|ndb_(backup|restore|wait|desc))")

NOT_PLAYED = any_of(
    # These statements would change the server for the following files.
    r"^(install|uninstall|shutdown|restart|clone|kill|flush|(lock|unlock|alter) instance)|\bsoname\b",
    r"^(change|(start|stop) (slave|replica|group)|reset|purge|binlog)",
    r"^(create|alter|drop) (server|resource|undo|spatial ref)|^drop (database|schema).*\b(mysql|sys)\b",
    r"^set\b.*\b(global|persist\w*|debug\w*)\b",
    r"^set password *(=|to)|^alter user (current_)?user\b",
    r"^(?!select|create (definer|algorithm)).*\b(mysql`?\.|root\b|from current_user)",
    # These use the server's files.
    r"^(load|import)|\b(out|dump)file\b|load_file|\b(data|index) directory|(discard|import) (partition .*)?tablespace",
    # MySQL has no time zones loaded, so only Tessera would change its zone.
    r"""^set\b.*\btime_zone[ :=]+['"](?!system)[a-z]""",
    # These take long, or wait for the clock, which is fixed.
    r"\bsleep *\( *\d\d|benchmark *\(|\b(until|while)\b.*(current_time|now *\()",
    # These concern MySQL's internals.
    r"^help|^call mtr|performance_schema|\bndbinfo\b|\b(sys|mtr)\.|\binnodb_(?!lock_wait|strict|ft_[eu])")

# The answers to these statements describe the implementation. Tessera only has to survive them.
ONLY_ON_TESSERA = any_of(r"^(explain|desc|describe|show|checksum|(create|alter|drop) (tablespace|logfile))\b")

# Two correct servers can answer these statements differently.
NOT_JUDGED = any_of(
    r"^(analyze|check|optimize|repair|cache)\b|information_schema|\bmysql\.|optimizer_",
    r"^set\b.*(_size|ndb_|engine|sql_log_bin|binlog|_limit\b(?<!select_limit))|^(select|insert)\b.*@@",
    r"\brand *\( *\)|\b(uuid\w*|sysdate|connection_id|version|random_bytes|user|current_user|is_used_lock) *\(")


def statement_id(sql):
    return hashlib.sha1(sql[:3000].encode()).hexdigest()[:8]


class Known:
    """The entries of mysql_suite.known, whose first lines describe its format."""

    def __init__(self):
        lines = [line.split() for line in KNOWN.read_text(encoding="utf-8").splitlines() if line and not line.startswith("#")]
        defined = {words[1].rstrip(":") for words in lines if words[0] == "="}
        self.reasons = {}  # by a statement's ID, and then by file
        for file, *ids, reason in (words for words in lines if words[0] != "="):
            if reason not in defined:
                raise ValueError(f"{KNOWN.name} gives the reason {reason} for {file}, but does not define it")
            for id in ids:
                self.reasons.setdefault(id, {})[file] = reason

    def reason(self, file, sql):
        """Returns why the statement may have another result, or None."""
        by_file = self.reasons.get(statement_id(sql), {})
        return by_file.get(file) or (next(iter(by_file.values()), None) if len(sql) > 60 else None)
