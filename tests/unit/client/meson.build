test('client_pipeline',
    executable('test_pipeline', 'test_pipeline.c', '../../fuzz/fuzz_client.c',
        dependencies: [scripted_client_dep, criterion_dep]),
    suite: ['unit', 'client'], timeout: 120)
