/* tool/console/embedded_files.h: the files of pages/, which embed.py puts into the program. */
#ifndef TOOL_CONSOLE_EMBEDDED_FILES_H
#define TOOL_CONSOLE_EMBEDDED_FILES_H

#include "base/bytes.h"

struct embedded_file {
    const char *name;
    struct slice bytes;
};

/* The last entry has no name. */
extern const struct embedded_file embedded_files[];

#endif
