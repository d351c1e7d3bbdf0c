# The file <module>/test_<name>.c tests that part of tool/<module>/.
foreach name : [
    'backup/archive',
    'backup/backup_format',
    'console/history_store',
    'console/logins',
    'console/rates',
    'host/etcd_admission',
    'host/etcd_files',
    'host/founding',
    'host/promotion',
    'host/etcd_turnover',
    'status/advice',
    'status/redact',
    'status/roles',
]
    test(name,
        executable('test_' + name.underscorify(), fs.parent(name) / 'test_' + fs.name(name) + '.c',
            dependencies: [tool_dep, criterion_dep]),
        suite: ['unit', 'tool'], timeout: 120)
endforeach
