# These programs stand in for the next release in tests of `tessera upgrade`, because they also read
# the artificial format level. Their own format_level.c takes the place of the one in the library.
newer_executables = []
foreach program, parts : programs
    newer_executables += executable(program, parts[0], '../../../base/format_level.c',
        c_args: '-DFORMAT_LEVEL_MAX=FORMAT_LEVEL_ARTIFICIAL', dependencies: parts[1])
endforeach
