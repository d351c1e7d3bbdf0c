# These programs are the test build. They stand in for the next release in tests of `tessera upgrade`,
# because they also read the artificial format level, and they have the pause points
# (base/pause_point.h). Their own objects take the place of those in the libraries.
storage_with_pause_points = files('../../../storage/move/export.c', '../../../storage/shard/shard_service.c')
with_pause_points = {
    'tessera': files('../../../tool/members/rolling.c'),
    'tessera-sqld': storage_with_pause_points,
    'tessera-stored': storage_with_pause_points,
}
newer_executables = []
foreach program, parts : programs
    newer_executables += executable(program, parts[0], '../../../base/format_level.c',
        program in with_pause_points ? [with_pause_points[program], 'pause_point.c'] : [],
        c_args: ['-DFORMAT_LEVEL_MAX=FORMAT_LEVEL_ARTIFICIAL', '-DHAS_PAUSE_POINTS'], dependencies: parts[1])
endforeach
