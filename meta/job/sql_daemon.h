/* meta/job/sql_daemon.h: the dictionary versions that each SQL daemon has and still uses. */
#ifndef META_JOB_SQL_DAEMON_H
#define META_JOB_SQL_DAEMON_H

#include "meta/state/state.h"

/* A transfer of the whole dictionary to one SQL daemon (dictionary_push.c). */
struct transfer {
    uint64_t id;        /* 0 if no transfer is in progress. */
    uint32_t next_part; /* The number of the message that the daemon will request next. */
    struct reader keys; /* The keys of the entries that have not been sent yet. */
    struct arena keys_arena;
};

struct sql_daemon {
    uint16_t node;
    /* The daemon's newest DDL request, and the process that sent it, to detect reordering. */
    uint64_t ddl_request_id;
    uint32_t ddl_incarnation;
    uint32_t learned_version; /* The newest dictionary version that a SQL daemon has. */
    /* The ids of the tables for which the daemon's running statements use an older definition. */
    struct map outdated;
    /* While the daemon takes a backup, the shards must not free the data that the tables with ids
     * below kept_table_id_end had in dictionary version kept_version (B1). Otherwise both are 0. */
    uint32_t kept_version, kept_table_id_end;
    struct transfer transfer;
};

/* Returns the record of which dictionary versions a SQL daemon uses, creating it if necessary. */
struct sql_daemon *sql_daemon_of(struct controller *controller, uint16_t node);
/* Returns whether every live SQL daemon has dictionary version `version` or a later one. */
bool sql_daemons_have_learned(struct controller *controller, uint32_t version);
/* Returns whether no statement of a live SQL daemon uses, or will use, a definition of one of these
 * tables that the dictionary version `version` no longer has (V3). */
bool sql_daemons_have_released(struct controller *controller, uint32_t version,
                               const uint32_t *table_ids, uint32_t count);
/* Returns whether a backup may still read the rows or columns that a drop would free (B1). */
bool sql_daemons_keep(struct controller *controller, const struct meta_drop *drop);
/* Records a SQL daemon's dictionary version, and the tables whose old definitions it still uses. */
void sql_daemon_on_learned(struct controller *controller, struct sql_daemon *daemon,
                           const struct learned *learned);

#endif
