# The file <module>/test_<name>.c tests server/<module>/<name>.c.
server_tests = {
    'driver': ['config_store', 'disk_files', 'driver', 'peer_auth', 'peers', 'slow_steps'],
    'process': ['layout', 'setting'],
    'front': ['front', 'task', 'zone'],
}

# server/ is tested without the state machines that it runs. The tool is one of the daemons' peers.
server_test_below = [tool_dep, criterion_dep]
# The fakes for sql/ and cluster/ are linked before those archives, so that they replace them.
server_fakes = {'front': files('fake_cluster.c', 'fake_sql.c')}

foreach module, names : server_tests
    foreach name : names
        test(module + '/' + name,
            executable('test_' + module + '_' + name, module / 'test_' + name + '.c', server_fakes.get(name, []),
                dependencies: server_test_below),
            suite: ['unit', 'server'], timeout: 120)
    endforeach
endforeach
