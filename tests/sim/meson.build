# Each entry stands for test_<name>.c, which tests sim/<name>.c.
sim_tests = [
    'sim',
]

foreach name : sim_tests
    test(name,
        executable('test_' + name, 'test_' + name + '.c',
            dependencies: [sim_dep, criterion_dep]),
        suite: ['unit', 'sim'], timeout: 120)
endforeach

# Each entry has a world, the first and the last seed, and further suites. `./runtests --all` also
# runs the ranges that are not extended under the sanitizers.
foreach seeds : [
    ['narrow', 1, 100, []],
    ['narrow', 101, 400, ['extended']],
    ['wide', 1, 40, []],
    ['wide', 41, 150, ['extended']],
    ['partitions', 1, 60, ['extended']],
    ['routing', 1, 10, []],
    ['restarts', 1, 6, []],
    ['controllers', 1, 40, ['extended']],
    ['members', 1, 12, []],
    ['lookups', 1, 10, []],
    ['lookups', 11, 60, ['extended']],
    ['power', 1, 30, []],
    ['power', 31, 80, ['extended']],
    ['migrations', 1, 15, []],
    ['migrations', 16, 100, ['extended']],
]
    world = ['--world', seeds[0]]
    test('seeds/@0@-@1@-@2@'.format(seeds[0], seeds[1], seeds[2]), sim_executable,
        args: ['--from', seeds[1].to_string(), '--seeds', (seeds[2] - seeds[1] + 1).to_string(), world],
        suite: ['simulator', 'seeds', seeds[3]], priority: 50, timeout: 600)
endforeach

# Some planted faults show in few seeds, so their search begins at a seed that has shown them. After
# a change of the simulator, the search only takes longer.
first_seeds = {
    'abandon-job': 13,
    'admit-foreign': 31,
    'answer-early': 16,
    'false-leader-check': 154,
    'forget-escalation': 43,
    'hide-hosts': 19,
    'ignore-floors': 82,
    'keep-lost-tail': 28,
    'keep-plan': 24,
    'keep-published-term': 515,
    'omit-row-waits': 122,
    'open-ranges': 71,
    'overwrite-ahead': 42,
    'recover-first': 52,
    'restart-first': 40,
    'serve-unconfirmed': 154,
    'skip-term-check': 43,
    'trust-directory': 52,
}

# A planted fault breaks one rule of the protocol on purpose. The test passes when the simulator's
# checker for that rule detects it. sim/main.c has the list.
foreach fault : [
    'skip-sync',
    'skip-term-check',
    'answer-early',
    'serve-unconfirmed',
    'forget-outcome',
    'raise-to-commit',
    'keep-plan',
    'ignore-users',
    'omit-row-waits',
    'split-statement',
    'open-ranges',
    'hide-hosts',
    'false-leader-check',
    'read-uncovered',
    'pass-prepares',
    'keep-published-term',
    'old-floor',
    'unconfirmed-promise',
    'forget-branch-owner',
    'forget-entry-owners',
    'forget-named-locks',
    'unfenced-holder',
    'wait-in-batch',
    'keep-tentative',
    'forget-escalation',
    'skip-last-run',
    'skip-mirror',
    'skip-row-counts',
    'abandon-job',
    'hide-violations',
    'omit-own-shards',
    'trust-old-snapshot',
    'trust-old-entry',
    'skip-changes',
    'ignore-pins',
    'unsynced-dictionary',
    'keep-dropped',
    'refuse-held',
    'forget-carried-locks',
    'obey-old-epoch',
    'skip-poll',
    'skip-mark',
    'skip-takeover',
    'blind-takeover',
    'ignore-move',
    'forget-carried-rows',
    'ignore-unreached',
    'balance-unreached',
    'trust-directory',
    'ignore-floors',
    'overwrite-ahead',
    'admit-foreign',
    'trust-placement',
    'recover-first',
    'reuse-numbers',
    'ignore-full-backup',
    'keep-stalled',
    'skip-probes',
    'diverge',
    'trust-unsynced',
    'keep-lost-tail',
    'restart-first',
    'remove-first',
    'skip-switch',
    'keep-old-group',
]
    test('fault/' + fault, sim_executable,
        args: ['--from', first_seeds.get(fault, 1).to_string(), '--seeds', '2000', '--fault', fault],
        suite: ['simulator', 'faults'], timeout: 600)
endforeach
