sources = files('feed.c', 'feed_disk.c', 'switch.c')
