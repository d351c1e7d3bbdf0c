# These programs stand in for the previous release in tests of `tessera upgrade`, because they read
# only format level 1. Their own format_level.c takes the place of the one in the library.
older_executables = []
foreach program, parts : programs
    older_executables += executable(program, parts[0], '../../base/format_level.c',
        c_args: '-DFORMAT_LEVEL_MAX=1', dependencies: parts[1])
endforeach
