/* tool/status/diagnose/section.h: the files of the archive of `tessera diagnose`. */
#ifndef TOOL_STATUS_DIAGNOSE_SECTION_H
#define TOOL_STATUS_DIAGNOSE_SECTION_H

#include "tool/link/sql_link.h"
#include "tool/tool.h"

struct section_inputs {
    const struct deployment *deployment;
    struct sql_options sql; /* It has no password_file. */
    const char *password;   /* The contents of --password-file, or NULL. */
    uint64_t log_bytes;     /* The limit for the log of each node. */
};

struct section {
    char name[40]; /* The file's path in the archive. */
    /* Prints the file to stdout and any problem to stderr. It runs in a process of its own, so it
     * may block or exit. Returns whether the file is complete. */
    bool (*print)(const struct section *section, const struct section_inputs *inputs);
    const char *statement;       /* The query of a section that asks a SQL daemon. */
    struct deployment_node node; /* The node of a log. */
};

enum { SECTIONS_MAX = 16 + DEPLOYMENT_NODES_MAX };
/* Lists the sections for a host, and returns their number. */
uint32_t sections_list(const struct deployment *deployment,
                       struct section sections_out[SECTIONS_MAX]);

#endif
