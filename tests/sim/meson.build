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
    ['narrow', 1, 300, []],
    ['narrow', 301, 1000, ['extended']],
    ['wide', 1, 100, []],
    ['wide', 101, 300, ['extended']],
    ['partitions', 1, 100, ['extended']],
    ['restarts', 1, 10, []],
    ['controllers', 1, 40, ['extended']],
    ['members', 1, 12, []],
    ['power', 1, 30, []],
    ['power', 31, 200, ['extended']],
    ['migrations', 1, 50, []],
    ['migrations', 51, 300, ['extended']],
]
    world = ['--world', seeds[0]]
    test('seeds/@0@-@1@-@2@'.format(seeds[0], seeds[1], seeds[2]), sim_executable,
        args: ['--from', seeds[1].to_string(), '--seeds', (seeds[2] - seeds[1] + 1).to_string(), world],
        suite: ['simulator', 'seeds', seeds[3]], priority: 50, timeout: 600)
endforeach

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
    'skip-mirror',
    'skip-row-counts',
    'abandon-job',
    'hide-violations',
    'skip-changes',
    'ignore-pins',
    'unsynced-dictionary',
    'keep-dropped',
    'refuse-held',
    'forget-carried-locks',
    'obey-old-epoch',
    'skip-poll',
    'skip-mark',
    'forget-carried-rows',
    'ignore-unreached',
    'balance-unreached',
    'trust-directory',
    'ignore-floors',
    'admit-foreign',
    'trust-placement',
    'recover-first',
    'reuse-numbers',
    'ignore-full-backup',
    'keep-stalled',
    'skip-probes',
    'diverge',
    'trust-unsynced',
    'remove-first',
    'keep-old-group',
]
    test('fault/' + fault, sim_executable, args: ['--seeds', '2000', '--fault', fault],
        suite: ['simulator', 'faults'], timeout: 600)
endforeach
