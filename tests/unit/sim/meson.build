# Each entry stands for test_<name>.c, which tests sim/<name>.c.
sim_tests = [
    'core/feature',
    'core/sim',
]

foreach name : sim_tests
    test(name,
        executable('test_' + fs.name(name), fs.parent(name) / 'test_' + fs.name(name) + '.c',
            dependencies: [sim_dep, archive_dep, criterion_dep]),
        suite: ['unit', 'sim'], timeout: 120)
endforeach

# Each entry has a world, the first and the last seed, and further suites. `./runtests --all` also
# runs the first fifth of each range that is not extended under the sanitizers. The ranges do not
# overlap, because a seed draws the same further features in every world.
foreach seeds : [
    ['any', 1, 24, []],
    ['any', 25, 60, ['full']],
    ['wide', 101, 112, []],
    ['wide', 113, 124, ['full']],
    ['partitions', 201, 205, ['extended']],
    ['partitions', 206, 210, ['full']],
    ['routing', 301, 304, []],
    ['restarts', 401, 402, []],
    ['cluster-stop', 421, 421, []],
    ['lost-group', 441, 441, []],
    ['planned', 501, 506, []],
    ['controllers', 601, 604, ['extended']],
    ['controllers', 605, 608, ['full']],
    ['scaled', 651, 653, ['extended']],
    ['members', 701, 704, []],
    ['cached', 801, 802, []],
    ['cached', 803, 806, ['full']],
    ['monitor', 901, 902, []],
    ['monitor', 903, 906, ['full']],
    ['lookups', 1001, 1004, []],
    ['lookups', 1005, 1010, ['full']],
    ['quotas', 4, 5, []],
    ['quotas', 6, 10, ['full']],
    ['joins', 1051, 1053, []],
    ['joins', 1054, 1060, ['full']],
    ['backups', 1101, 1102, []],
    ['replicated', 1201, 1203, []],
    ['replicated', 1204, 1210, ['full']],
    ['expiry', 1301, 1302, []],
    ['expiry', 1303, 1306, ['full']],
    ['keys', 1401, 1402, []],
    ['keys', 1403, 1406, ['full']],
    ['maxmemory', 1453, 1453, []],
    ['binlog', 1501, 1504, []],
    ['binlog', 1505, 1512, ['full']],
    ['followed', 1601, 1601, []],
    ['followed', 1602, 1603, ['full']],
    ['applier', 1701, 1702, []],
    ['applier', 1703, 1706, ['full']],
    ['hosts', 1801, 1803, []],
    ['zones', 1901, 1906, []],
    ['zones', 1907, 1914, ['full']],
    ['unequal', 2701, 2701, []],
    ['unequal', 2702, 2706, ['extended']],
    ['upgrades', 2001, 2004, []],
    ['buckets', 2101, 2104, []],
    ['buckets', 2105, 2110, ['full']],
    ['elastic', 2201, 2201, []],
    ['elastic', 2202, 2203, ['full']],
    ['power', 2301, 2320, []],
    ['power', 2321, 2336, ['full']],
    ['migrations', 2401, 2404, []],
    ['migrations', 2405, 2408, ['full']],
]
    world = ['--world', seeds[0]]
    test('seeds/@0@-@1@-@2@'.format(seeds[0], seeds[1], seeds[2]), sim_executable,
        args: ['--from', seeds[1].to_string(), '--seeds', (seeds[2] - seeds[1] + 1).to_string(), world],
        suite: ['simulator', 'seeds', seeds[3]], priority: 50, timeout: 600)
    if seeds[3].length() == 0
        test('sanitized-seeds/' + seeds[0], sim_executable,
            args: ['--from', seeds[1].to_string(), '--seeds', ((seeds[2] - seeds[1]) / 5 + 1).to_string(), world],
            suite: ['simulator', 'sanitized'], priority: 50, timeout: 600)
    endif
endforeach

test('census', sim_executable, args: ['--census', '144'], suite: ['simulator', 'seeds'], timeout: 600)

# A planted fault breaks one rule of the protocol on purpose. The test passes when the simulator's
# checker for that rule detects it. It stops at the first such seed, so the wide range costs nothing.
foreach fault : planted_fault_names
    test('fault/' + fault, sim_executable,
        args: ['--seeds', '2000', '--fault', fault],
        suite: ['simulator', 'faults'], timeout: 600)
endforeach
