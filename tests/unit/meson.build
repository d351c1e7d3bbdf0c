# Each folder has the unit tests of the source folder with the same name.
foreach dir : ['base', 'row', 'wire', 'storage', 'binlog', 'meta', 'cluster', 'sql', 'protocol',
               'io', 'client', 'server', 'tool', 'sim']
    subdir(dir)
endforeach
