/* version.h: the release of Tessera, which `--version` prints and each daemon logs when it starts.
 *
 * The top-level meson.build checks that its project version is the same.
 */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

#define TESSERA_VERSION "0.12.0"
/* The version that MySQL clients see. Drivers choose their dialect by its first three numbers. */
#define SQL_VERSION "8.4.3-tessera-" TESSERA_VERSION

#endif
