/* The precompiled headers that most files of tool/ include. Those of row/ are left out, because
 * their names of MySQL's types collide with those of the client library. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/log.h"
#include "io/loop.h"
#include "io/memory.h"
#include "server/process/setting.h"
