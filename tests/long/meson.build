# The long tests of `./runtests --full`. Each script takes the seconds that it may use as its
# argument, which `meson test --suite long --test-args SECONDS` passes.
foreach script : [
    'catchup.py',
    'differential.sh',
    'elastic.py',
    'ends.py',
    'failover.sh',
    'fuzz.sh',
    'fuzzers.sh',
    'gibibyte.py',
    'intruders.sh',
    'isolation.sh',
    'large.py',
    'many_tables.py',
    'mariadb.py',
    'mediawiki.py',
    'memory.py',
    'moving_buckets.py',
    'online_alter.py',
    'package.py',
    'plans.py',
    'privileges.sh',
    'schemas.py',
    'simulator.sh',
    'stalls.py',
    'three_hosts.py',
    'updates.py',
    'zones.py',
]
    test('long/' + fs.stem(script), script.endswith('.py') ? python : find_program('bash'), args: files(script),
        depends: [server_executables, older_executables, sim_executable], env: live_env, workdir: source_root,
        suite: 'long', is_parallel: false, timeout: 0)
endforeach
