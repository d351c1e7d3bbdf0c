/* base/pause_point.h: named places at which a live test can hold a piece of work, like the
 * injection points of PostgreSQL.
 *
 * PAUSE_POINT is true while a test holds the point, and tells the test that the work has arrived.
 * The caller then puts the work off and asks again later. The macro is false in every library and
 * installed program, so the compiler drops that code. tests/releases/newer/meson.build lists the .c
 * files that use it, and compiles them again for the test build.
 */
#ifndef BASE_PAUSE_POINT_H
#define BASE_PAUSE_POINT_H

#include <stdbool.h>

bool pause_point_is_held(const char *name);

#ifdef HAS_PAUSE_POINTS
#define PAUSE_POINT(name) pause_point_is_held(name)
#else
#define PAUSE_POINT(name) false
#endif

#endif
