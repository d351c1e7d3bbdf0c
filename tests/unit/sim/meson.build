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

# Each of these seeds takes over 8 seconds, and together they cost more than all others. So
# `./runtests --search` runs them instead of CI. Every world keeps at least one seed in CI.
slow_seeds = {
    'any': [8, 17, 18, 33, 52, 53, 57, 61, 65, 69, 79],
    'applier': [1704],
    'binlog': [1503, 1514],
    'buckets': [2107, 2112],
    'cached': [801, 804],
    'cluster-stop': [422],
    'columns': [3101, 3103],
    'controllers': [604, 605, 606, 612],
    'elastic': [2201, 2202, 2203, 2204, 2205],
    'followed': [1601, 1602],
    'gathering': [5304],
    'guests': [5205],
    'joins': [1054, 1056, 1057, 1060],
    'keys': [1403],
    'large-failovers': [4901, 4902, 4904, 4905, 4906, 4907, 4908],
    'leases': [4703],
    'lock-order': [3002],
    'lookups': [1002, 1006],
    'members': [703],
    'migrations': [2404, 2408],
    'monitor': [903],
    'partitions': [209],
    'planned': [514],
    'quotas': [8],
    'rebuild': [3201, 3205],
    'replicated': [1202],
    'restarts': [401, 402, 403],
    'routing': [302],
    'scaled': [655, 660, 661, 663],
    'wide': [112, 117, 118],
    'wrong-clocks': [4808],
}

# CI runs the other seeds of these ranges. A row has
#   - a world, with its first and its last seed,
#   - the number of seeds in one test, which should take at most 30 seconds,
#   - how many of the first seeds `./runtests` runs too,
#   - how many of the first seeds CI repeats under the sanitizers.
# A new range should overlap no other, because a seed draws the same further features in every world.
# Worlds with short runs have more seeds. One seed of `large` can take minutes, so CI has one
# that draws `calm` and no eviction.
foreach row : [
    ['any',             1,   80,  5,  7, 5],
    ['quotas',          4,   10,  5,  0, 1],
    ['wide',          101,  124,  4,  1, 3],
    ['partitions',    201,  210,  5,  1, 0],
    ['routing',       301,  306,  5,  1, 1],
    ['restarts',      401,  404,  2,  0, 1],
    ['cluster-stop',  421,  423,  3,  0, 1],
    ['lost-group',    441,  444,  5,  0, 1],
    ['planned',       501,  530, 10,  2, 2],
    ['controllers',   601,  612,  5,  1, 0],
    ['scaled',        651,  664,  5,  0, 0],
    ['members',       701,  712,  5,  1, 1],
    ['cached',        801,  806,  3,  0, 1],
    ['monitor',       901,  906,  5,  0, 1],
    ['lookups',      1001, 1010,  5,  1, 1],
    ['joins',        1051, 1060,  5,  1, 1],
    ['backups',      1101, 1106,  5,  1, 1],
    ['history',      1151, 1158,  4,  1, 1],
    ['replicated',   1201, 1210,  3,  0, 1],
    ['expiry',       1301, 1306,  5,  1, 1],
    ['rings',        1351, 1353,  5,  0, 1],
    ['keys',         1401, 1406,  3,  1, 1],
    ['maxmemory',    1453, 1455,  5,  1, 1],
    ['binlog',       1501, 1536, 10,  2, 1],
    ['loads',        1551, 1556,  6,  0, 1],
    ['followed',     1601, 1604,  5,  1, 1],
    ['applier',      1701, 1706,  5,  1, 1],
    ['hosts',        1801, 1812,  5,  1, 1],
    ['zones',        1901, 1924, 10,  1, 2],
    ['upgrades',     2001, 2012,  5,  1, 1],
    ['buckets',      2101, 2116,  5,  2, 1],
    ['elastic',      2201, 2206,  3,  1, 1],
    ['power',        2301, 2400, 20, 20, 4],
    ['migrations',   2401, 2408,  5,  1, 1],
    ['unequal',      2701, 2706,  3,  0, 1],
    ['xa',           2801, 2812,  5,  0, 0],
    ['named-locks',  2901, 2908,  5,  0, 0],
    ['lock-order',   3001, 3008,  5,  0, 0],
    ['columns',      3101, 3106,  5,  0, 0],
    ['rebuild',      3201, 3206,  3,  0, 0],
    ['disks',        3301, 3305,  3,  0, 0],
    ['failovers',    3401, 3430, 15,  8, 1],
    ['takeovers',    3501, 3510, 10,  2, 1],
    ['large',        3603, 3603,  1,  0, 0],
    ['mixed',        3701, 3716,  8,  2, 1],
    ['spills',       4501, 4508,  4,  1, 1],
    ['mixed-moves',  3801, 3806,  6,  0, 0],
    ['large-failovers', 4901, 4908, 4, 0, 0],
    ['damaged-moves', 4601, 4604, 4,  0, 0],
    ['leases',       4701, 4708,  4,  1, 0],
    ['wrong-clocks', 4801, 4808,  4,  0, 0],
    ['guests',       5204, 5206,  3,  1, 0],
    ['gathering',    5301, 5306,  3,  1, 0],
    ['host-zones',   5101, 5103,  3,  0, 0],
    ['loans',        4901, 4908,  4,  1, 1],
]
    world = row[0]
    first = row[1]
    end = row[2] + 1
    test_size = row[3]
    core_end = first + row[4]
    sanitized_count = row[5]
    slow = slow_seeds.get(world, [])
    from = first
    foreach seed : range(first, end)
        next = seed + 1
        if seed in slow or next in slow or next in [core_end, end, from + test_size]
            suite = seed in slow ? ['search'] : []
            suite += seed not in slow and seed >= core_end ? ['extended'] : []
            test('seeds/@0@-@1@-@2@'.format(world, from, seed), sim_executable,
                args: ['--from', from.to_string(), '--seeds', (next - from).to_string(), '--world', world],
                suite: ['simulator', 'seeds', suite], priority: 50, timeout: 600)
            from = next
        endif
        if sanitized_count > 0 and seed not in slow
            test('sanitized-seeds/@0@-@1@'.format(world, seed), sim_executable,
                args: ['--from', seed.to_string(), '--seeds', '1', '--world', world],
                suite: ['simulator', 'sanitized'], priority: 50, timeout: 600)
            sanitized_count = sanitized_count - 1
        endif
    endforeach
endforeach

test('census', python, args: [files('level_cost.py'), sim_executable], suite: ['simulator', 'seeds'], timeout: 600)

# A planted fault breaks one rule of the protocol on purpose. The test passes when the simulator's
# checker for that rule detects it. It searches only if the recorded seed does not find the fault.
foreach fault : planted_fault_names
    test('fault/' + fault, sim_executable,
        args: ['--seeds', '2000', '--fault', fault, '--recorded', files('fault_seeds.txt')],
        suite: ['simulator', 'faults'], timeout: 600)
endforeach
