/* tool/console/embedded_files.h: the files that embed.py puts into the program. */
#ifndef TOOL_CONSOLE_EMBEDDED_FILES_H
#define TOOL_CONSOLE_EMBEDDED_FILES_H

#include "base/bytes.h"

struct embedded_file {
    const char *name;
    struct slice bytes;
};

/* The last entry of a table has no name. A NUL follows the bytes of each file. */
extern const struct embedded_file embedded_pages[];
extern const struct embedded_file embedded_scripts[]; /* history.sql */

#endif
