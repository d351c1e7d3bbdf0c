base_sources = files(
    'arena.c',
    'bytes.c',
    'check.c',
    'codec/base64.c',
    'codec/cipher.c',
    'codec/compress.c',
    'codec/crc32c.c',
    'codec/digest.c',
    'codec/hex.c',
    'codec/key_derivation.c',
    'codec/lz4_block.c',
    'codec/zstd_reader.c',
    'deadline.c',
    'external_sort.c',
    'fiber.c',
    'fiber_switch.S',
    'float_digits.c',
    'format_level.c',
    'hash.c',
    'hash_index.c',
    'histogram.c',
    'abbreviated_sort.c',
    'yielding_copy.c',
    'machine.c',
    'map.c',
    'meter.c',
    'yielding_sort.c',
    'pool.c',
    'random.c',
    'scheduler.c',
    'slice_map.c',
    'spill_pages.c',
    'spill_tree.c',
    'status.c',
    'text.c',
    'utf8.c',
    'wait.c',
    'wait_times.c',
)

# Generates the powers of ten for float_digits.c.
float_powers = custom_target('float_powers',
    output: 'float_powers.c',
    command: [find_program('python3'), files('float_powers.py')],
    depend_files: files('float_powers.py'),
    capture: true)

# xxhash is inlined (XXH_INLINE_ALL), so the build needs its header but not its library.
cc.has_header('xxhash.h', required: true)
base_below = [
    root_dep,
    cc.find_library('m', required: false),
    dependency('libisal'),
    dependency('libcrypto'),
    dependency('liblz4'),
    dependency('zlib'),
    dependency('libzstd'),
]
base_lib = static_library('tessera_base', base_sources, float_powers,
    c_args: frame_args, dependencies: base_below)
base_dep = declare_dependency(link_with: base_lib, dependencies: base_below)
