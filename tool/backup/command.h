/* tool/backup/command.h: the options that the commands for backups share. */
#ifndef TOOL_BACKUP_COMMAND_H
#define TOOL_BACKUP_COMMAND_H

#include "tool/backup/backup.h"

enum { BACKUP_CALL_OWN_MAX = 12 };
enum backup_needs { NEEDS_STORE, NEEDS_STORE_AND_CLUSTER };

/* A command of the form "tessera COMMAND LOCATION [options]". */
struct backup_call {
    const char *name, *usage;
    enum backup_needs needs;
    struct setting own[BACKUP_CALL_OWN_MAX]; /* Unused entries have no name. */
    /* backup_call_read fills in the remaining fields. */
    struct backup_access access;
    struct sql_options sql;
    struct sql_servers servers;
    int exit_status;
};
/* Returns false after printing help or an error, and the command must then return
 * call->exit_status. */
bool backup_call_read(struct backup_call *call, int argument_count, char **arguments);
/* Returns the option that sets rehearsal.memory_bytes. */
struct setting rehearsal_memory_setting(const char *name, uint64_t *value);

#endif
