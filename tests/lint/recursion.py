#!/usr/bin/env python3
"""recursion.py: every recursion in the code that runs statements has a bound (sql/common/stack.h).

The script builds the call graph from the source. A call through a pointer is taken to reach every function of that type
whose address is used. Each cycle of the graph must pass through a function that

  - checks the stack (STACK-1), or
  - takes one of the TREES as a parameter, and does not lead to the start of another statement (STACK-2), or
  - is listed in OTHERS with the reason why its depth is small.

The last line is "N passed, N failed".
"""
import re
import sys
from collections import defaultdict

import tidy

DIRECTORIES = ("base", "row", "cluster", "sql", "protocol")
CHECKS = {"stack_check", "stack_is_below", "bind_yield", "plan_yield"}

# The kinds of trees, each with the limit that the code enforces where it builds one.
TREES = {
    r"ast_(expr|query|body|table_ref|json_columns)": "AST_DEPTH_MAX",
    r"expr": "EXPRESSION_DEPTH_MAX",
    r"bound_(query|arm|select|table|subquery)": "QUERY_DEPTH_MAX",
    r"bound_from": "JOIN_TABLES_MAX",
    r"plan_(node|query)|stage": "PLAN_DEPTH_MAX",
    r"json": "JSON_DEPTH_MAX",
    r"geometry": "GEOMETRY_DEPTH_MAX",
}

OTHERS = {
    "a source of memory passes the call to the source below it":
        "base/arena.c:arena_take_chunk base/meter.c:meter_take base/meter.c:meter_give base/meter.c:meter_widen",
    "the second call finds room in the new chunk": "base/arena.c:arena_alloc_slow",
    "a file is split at most PARTITION_LEVEL_MAX times": "sql/exec/join_spill.c:cluster_add",
    "the reader limits the nesting of a program's blocks": "sql/parse/steps/body.c:steps_body",
    "the pointer has the type of a statement's function, but only judges a statement":
        "sql/routine/define.c:check_inner sql/statement/statement.c:statement_authorize",
    "the wrapper passes the call to the driver's files":
        "sql/session/spill_quota.c:charged_open sql/session/spill_quota.c:charged_write "
        "sql/session/spill_quota.c:charged_read sql/session/spill_quota.c:charged_close",
    "the pointer has the name of an operator's function, but only closes a file": "base/spill_pages.c:spill_pages_clear",
    "it runs a SELECT, which is no UPDATE of a setup table": "sql/query/setup_update.c:setup_update_run",
    "it has the type of a backfill's function, but only a clone passes it on": "sql/statement/clone/fill.c:row_take",
    "the lookups of a chunk pass on no function that fills a chunk": "sql/dml/undo.c:chunk_add",
    "the DDL that a clone builds is no clone": "sql/statement/statement.c:statement_run_own_ddl",
    "EXECUTE cannot itself be prepared": "sql/statement/prepared.c:execute_run",
    "only a Redis client sends EXEC, and EXEC cannot itself be queued": "sql/redis/multi.c:redis_exec",
    "only a Redis client sends CONFIG SET, and the statement that it runs is no Redis command": "sql/redis/server_commands.c:config_set",
    "it has the type of a statement's function, but only routine_steps calls it, which checks the stack":
        "sql/statement/statement.c:run_in_routine",
    "the pointer has the type of other functions, but only leads to the search for deadlocks": "cluster/dictionary/ddl.c:ddl_wait",
    "side work calls a library and runs no SQL": "base/wait.c:waiter_run_on_helper",
    "the step of a pass runs the steps of chunks, which start no pass": "cluster/dictionary/index_backfill.c:list_run",
    "a JSON value leads to its scalars, and documents have JSON_DEPTH_MAX levels":
        "row/json/json_order.c:compare_values row/json/json_order.c:json_text_truth row/json/json_order.c:json_text_hash",
    "a merge descends into members, and documents have JSON_DEPTH_MAX levels": "sql/function/json_merges.c:merged",
    "the scan of a unique index starts no further scan": "cluster/txn/absent.c:absent_lock cluster/scan/scan_unique.c:unique_key_try",
    "ALTER TABLE .. FORCE exchanges no partition": "sql/ddl/replica_alter.c:force_rebuild",
    "a subpartition has no subpartitions": "sql/statement/replica/adapt.c:adapt_partitions",
    "mysql.replica_state has no expression that a write could evaluate": "sql/catalog/replica_state.c:replica_state_write",
    "an XPath has XPATH_DEPTH_MAX levels": "sql/function/xml.c:read_condition",
    "a search has MATCH_DEPTH_MAX levels":
        "sql/expr/match.c:cover_node sql/expr/match.c:node_count sql/expr/match.c:parse_list "
        "sql/expr/match_rank.c:add_ranks sql/expr/match_rank.c:match_node",
    "the replies of the commands that a script may call have at most four levels": "sql/redis/script/values.c:push_collection",
    "an index has KEY_PARTS_MAX parts": "sql/plan/access_positions.c:make_part",
    "the arms of a path follow the ORs of an expression": "sql/plan/access_positions.c:make_path sql/plan/access.c:path_of_arms "
        "sql/plan/access.c:is_sampled sql/plan/access.c:access_path_slots sql/plan/order.c:single_value "
        "sql/explain/fan_out.c:arm_is_known sql/plan/access.c:access_position_count",
    "each level ends one recall, and a shard has at most one": "cluster/rpc/recall.c:recall_on_answer",
    "a join has JOIN_RELATIONS_MAX units": "sql/plan/join_order.c:steps_fill",
    "the path is one of a plan's access paths": "sql/plan/rewrite/prune.c:note_path sql/plan/verify.c:verify_path",
    "a cascade of foreign keys has 15 levels": "sql/dml/foreign_key_action.c:children_change",
    "it calls itself once, for the change of state": "sql/session/frame.c:answer_track_state",
    "a sink passes the call to the next sink, and each statement adds at most two":
        "sql/query/charset_sink.c:sink_columns sql/query/charset_sink.c:sink_row sql/query/charset_sink.c:sink_error "
        "sql/query/charset_sink.c:sink_end sql/query/charset_sink.c:sink_ok sql/query/charset_sink.c:sink_infile_read "
        "sql/query/charset_sink.c:sink_infile_open sql/query/cursor.c:keep_row",
    "SHOW projects a table of information_schema, which is no projection":
        "sql/catalog/info_schema.c:virtual_rows sql/statement/show.c:projection_rows sql/statement/show.c:projection_emit "
        "sql/statement/show.c:projection_wants_variable sql/statement/show.c:projection_limits",
    "the pointer has the name of a statement's function, but only leads to the procedures of a backup":
        "sql/statement/backup.c:backup_run_call",
    "it has the type of a window's visitor, but only info_each_table calls it": "sql/catalog/monitor/table_window.c:window_add",
    "the row of the process list passes its values to a row of another table":
        "sql/catalog/monitor/threads.c:emit_process sql/catalog/monitor/threads.c:emit_thread "
        "sql/catalog/monitor/metadata_locks.c:emit_upgrade",
    "views have VIEW_DEPTH_MAX levels": "sql/bind/view.c:add_view sql/bind/view.c:need_all",
    "JSON_TABLE has JSON_TABLE_LEVELS_MAX levels": "sql/expr/json/table.c:level_clear sql/expr/json/table.c:level_next",
    "%r and %T stand for patterns that contain neither": "sql/function/formats.c:scan_clock",
    "a schema is followed for WALK_DEPTH_MAX levels": "sql/function/json_schema.c:validate_schema",
}
LISTED = {key for keys in OTHERS.values() for key in keys.split()}

WORD = re.compile(r"\b([a-z_]\w*)\b(\s*\()?")
POINTER = re.compile(r"\(\s*\*\s*(?:const\s+)?(\w+)(?:\[\w*\])?\)\s*\(([^()]*)\)")
FUNCTION_TYPE = re.compile(r"typedef[^;(]*?(\w+)\(([^()]*)\)\s*;")


def types_of(parameters):
    """Returns the types of the parameters without their names."""
    return tuple(re.sub(r"\s+|\w+\s*$", "", parameter.strip()) for parameter in parameters)


def pointer_types(sources):
    """Maps the name of each field, variable or table of function pointers to the parameter types that it may have."""
    pointers, code = defaultdict(set), "\n".join(source.bare for source in sources)
    for name, parameters in POINTER.findall(code):
        pointers[name].add(types_of(tidy.split_parameters(parameters)))
    for kind, parameters in FUNCTION_TYPE.findall(code):
        for name in re.findall(rf"\b{kind}\s*\*\s*(?:const\s+)?(\w+)", code):
            pointers[name].add(types_of(tidy.split_parameters(parameters)))
    return pointers


def call_graph(sources):
    """Returns the functions by `path:name`, the callees of each, and the functions that check the stack."""
    functions = {f"{source.path}:{function.name}": function for source in sources for function in source.functions}
    shared = {function.name: key for key, function in functions.items() if not function.is_static or ".h:" in key}

    def resolve(source, name):
        return f"{source.path}:{name}" if f"{source.path}:{name}" in functions else shared.get(name)

    by_type, pointers = defaultdict(set), pointer_types(sources)
    for source in sources:
        for name in {name for name, call in WORD.findall(source.code) if not call}:
            if key := resolve(source, name):
                by_type[types_of(functions[key].parameters)].add(key)
    calls, checking = defaultdict(set), set()
    for source in sources:
        lines = source.bare.split("\n")
        for function in source.functions:
            key, body = f"{source.path}:{function.name}", "\n".join(lines[function.body_first - 1:function.last])
            for member, name in re.findall(r"(->|\.)?\b(\w+)(?:\[[^][]*\])?\s*\(", body[body.index("{"):]):
                if name in CHECKS:
                    checking.add(key)
                if not member and (callee := resolve(source, name)):
                    calls[key].add(callee)
                else:
                    calls[key].update(*(by_type[types] for types in pointers.get(name, ())))
    return functions, calls, checking


def cycles(keys, calls):
    """Returns the strongly connected components of the graph on `keys` that contain a cycle (Tarjan's algorithm)."""
    number, low, stack, found = {}, {}, [], []

    def visit(key):
        number[key] = low[key] = len(number)
        start = len(stack)
        stack.append(key)
        for callee in sorted(calls[key] & keys):
            if callee not in number:
                visit(callee)
            low[key] = min(low[key], low[callee])
        if low[key] == number[key]:
            if len(stack) > start + 1 or key in calls[key]:
                found.append(sorted(stack[start:]))
            while len(stack) > start:
                low[stack.pop()] = len(keys)

    for key in sorted(keys):
        if key not in number:
            visit(key)
    return found


def takes(function, kinds):
    return any(re.search(rf"\bstruct ({kinds})\b", parameter) for parameter in function.parameters)


def shortest_cycle(component, calls, functions):
    """Returns one cycle of the component for the message, through a function that takes a session if there is one."""
    start = max(component, key=lambda key: takes(functions[key], "session"))
    paths, seen = [[start]], set()
    for path in paths:
        if start in calls[path[-1]]:
            return path
        for callee in sorted(calls[path[-1]].intersection(component) - seen):
            seen.add(callee)
            paths.append(path + [callee])


def complaints_about(sources):
    functions, calls, checking = call_graph(sources)
    unchecked = set(functions) - checking - LISTED
    walks = {key for key in unchecked if takes(functions[key], "|".join(TREES))}
    unbounded = cycles(unchecked - walks, calls)
    unbounded += [cycle for cycle in cycles(unchecked, calls)
                  if cycle not in unbounded and any(takes(functions[key], "session") for key in cycle)]
    return [f"a recursion without a bound: {' > '.join(shortest_cycle(cycle, calls, functions))}" for cycle in unbounded]


def main():
    sys.setrecursionlimit(20000)
    sources = [tidy.Source(path, tidy.load(path)) for path in tidy.tree_files(DIRECTORIES) if not path.endswith(".y")]
    complaints = complaints_about(sources)
    names = {f"{source.path}:{function.name}" for source in sources for function in source.functions}
    complaints += [f"OTHERS names {key}, which does not exist" for key in sorted(LISTED) if key not in names]
    planted = "struct hook { int (*run)(int n); };\nint down(int n) { struct hook h = {down}; return h.run(n - 1); }\n"
    if not complaints_about([tidy.Source("sql/planted.c", planted)]):
        complaints.append("a planted recursion through a pointer was not found")
    print(*complaints, f"{int(not complaints)} passed, {len(complaints)} failed", sep="\n")
    return not complaints


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
