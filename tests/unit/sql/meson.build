# Each entry stands for <module>/test_<name>.c, which tests that part of sql/<module>/. Its program
# is named test_<module>_<name>.
sql_tests = {
    'parse': ['ast_print', 'keyword', 'lexer', 'normalise', 'packed_rows', 'parse'],
    'expr': [
        'aggregate',
        'expr',
        'program',
        'timezone',
        'value_table',
    ],
    'function': [
        'function',
        'encoding',
        'digests',
        'formats',
        'networks',
        'numbers',
        'regexps',
        'searches',
        'date_arithmetic',
        'strings',
        'times',
    ],
    'bind': ['bind'],
    'session': ['digest_table', 'workload_log'],
    'catalog': ['event'],
    'statement': ['load_reader', 'purge_pace'],
}
foreach module, names : sql_tests
    foreach name : names
        test(module + '/' + name,
            executable('test_' + module + '_' + name, module / 'test_' + name + '.c',
                dependencies: [sql_dep, criterion_dep]),
            suite: ['unit', 'sql'], timeout: 120)
    endforeach
endforeach

# These fixtures let a test run statements on a whole cluster in one thread.
sql_pool_lib = static_library('sql_pool', 'sql_pool.c', 'exec_world.c', 'session_world.c', 'spill_memory.c',
    dependencies: sim_dep)
sql_pool_tests = {
    'plan': ['access', 'estimates', 'plan', 'push', 'rules', 'verify'],
    'exec': ['exec', 'spill'],
    'catalog': ['seek'],
    'keys': ['batch'],
    'statement': ['atomic', 'distance', 'early_parents', 'kill', 'pipeline', 'prepared', 'table_lock'],
}
foreach module, names : sql_pool_tests
    foreach name : names
        test(module + '/' + name,
            executable('test_' + module + '_' + name, module / 'test_' + name + '.c',
                link_with: sql_pool_lib, dependencies: [sim_dep, criterion_dep]),
            # statement/atomic takes two minutes under the sanitizers, which skip the extended tests.
            suite: ['unit', 'sql', name == 'atomic' ? ['extended'] : []], timeout: 300)
    endforeach
endforeach

test('expr/geometry',
    executable('test_expr_geometry', 'expr/test_geometry.c', '../../fuzz/fuzz_geometry.c',
        dependencies: [sql_dep, criterion_dep]),
    suite: ['unit', 'sql'], timeout: 120)

test('expr/match',
    executable('test_expr_match', 'expr/test_match.c', '../../fuzz/fuzz_match.c',
        dependencies: [sql_dep, criterion_dep]),
    suite: ['unit', 'sql'], timeout: 120)
