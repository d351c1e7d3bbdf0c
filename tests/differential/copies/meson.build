# The routes between clusters. tests/long/binlog/copies_equal_source.sh runs the other inputs, and the routes that need MySQL.
foreach name, arguments : {
    'self_test': [files('self_test.py')],
    'scenes': [files('run.py')],
    'scripts': [files('run.py'), '--scripts', '4', '--small-batches', '--routes', 'restore,until,seeded-standby'],
    'parts': [files('run.py', 'scenes/tables.scenes', 'scenes/tenants.scenes'), '--routes', 'parts'],
}
    test('copies/' + name, python, args: arguments, depends: installed_executables, env: live_env, workdir: source_root,
        suite: ['live', name == 'scenes' ? [] : ['extended']], priority: 30, timeout: 600)
endforeach
