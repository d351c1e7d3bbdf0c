/* tool/status/status_report.h: the report that the files of `tessera status` share. */
#ifndef TOOL_STATUS_STATUS_REPORT_H
#define TOOL_STATUS_STATUS_REPORT_H

#include "io/memory.h"
#include "row/json/json_build.h"
#include "tool/host/supervisor.h"

enum {
    REPORT_NODES_MAX = META_NODES_MAX + NODES_MAX + SQL_NODES_MAX + DEPLOYMENT_STREAMS_MAX,
    NOTE_BYTES_MAX = 400
};

/* A daemon that only waits uses less CPU time than this during a survey, or between two. */
#define WORKING_CPU_US 50000

struct node_state {
    struct deployment_node node;
    const char *name, *host; /* The host is empty if it is unknown. */
    /* The address for clients of a SQL daemon, and the one for peers of any other daemon. */
    const char *address;
    const char *peer_address; /* The address at which the daemon has been asked, or NULL. */
    int pid;                  /* 0 if it is unknown. */
    bool is_remote; /* The daemon does not belong to the data directory of this command. */
    bool is_running, is_paused;
    uint64_t cpu_us;    /* The CPU time of a daemon on this host, or 0. */
    bool is_busy;       /* The daemon has sent no reply, but has worked while it was being asked. */
    bool has_timed_out; /* The daemon has neither answered in time nor refused the connection. */
    bool serves;        /* The daemon has reported that it is ready (DAEMON-1). */
    /* The daemon listens on a Unix socket of another host, so only the controller knows of it. */
    bool is_out_of_reach;
    const struct json *reply; /* The daemon's status reply, or NULL if it sent none. */
    const char *mismatch;     /* Why the daemon and this tool cannot talk, or NULL. */
    bool is_host_empty; /* In place of this controller, `tessera run` waits without any files. */
    struct supervisor_view supervisor;
    /* Each daemon is asked by its own thread, so it needs its own memory for the reply. */
    struct heap heap;
    struct arena arena;
    /* status.c derives these from the facts above. */
    const char *state;
    char note[NOTE_BYTES_MAX]; /* A hint for the operator about this node, or empty. */
};

struct status_report {
    const char *certificates; /* The folder with this host's certificates, or NULL. */
    const char *secret_path;
    bool is_remote; /* The controller has named the nodes, and `deployment` is zeroed. */
    struct deployment deployment;
    struct node_state nodes[REPORT_NODES_MAX]; /* The nodes of this host come first. */
    uint32_t count;
    /* The reply with the newest configuration, and its shards. Both may be NULL. */
    const struct json *newest, *shards;
    /* For each shard's id, whether the survey has seen its replicas in their roles at some time. */
    bool was_settled[SHARDS_TOTAL_MAX + 1];
    const struct json *backups; /* This host's backup schedule, or NULL. */
    const char *etcd_problem;   /* Why this host's member of etcd does not run, or NULL. */
    struct heap heap;
    struct arena arena;
};

/* ---- status_survey.c ---- */

/* Collects the facts about the daemons of a directory, and about those of the other hosts. */
struct status_report *report_survey_directory(const struct deployment *deployment);
/* Collects the facts about the daemons of a directory only, so that no other host can delay it. */
struct status_report *report_survey_host(const struct deployment *deployment);
/* Collects the facts about the cluster whose controller listens at `address`. Returns NULL after
 * printing a message if the controller does not answer. */
struct status_report *report_survey_remote(const char *address, const char *secret_path);
void report_free(struct status_report *report);

bool list_has(const struct json *list, uint64_t number);
/* Returns a copy of a JSON string, or "" for any other value. */
const char *report_text(struct status_report *report, const struct json *value);
/* Returns the node number under which a daemon stores rows. In an embedded process, the storage
 * node has a different number than the SQL daemon. */
uint16_t storing_node(const struct status_report *report, const struct deployment_node *node);
/* Returns the daemon whose storing_node is `number`, or NULL. */
const struct node_state *report_find(const struct status_report *report, uint64_t number);
/* Returns the leading controller. If none answers as such, it returns one that is running, or else
 * any. Returns NULL if the report has no controller. */
const struct node_state *report_controller(const struct status_report *report);
/* Returns whether the reply of any node has this flag set. */
bool report_has_flag(const struct status_report *report, const char *key);
/* These return a number in the node's reply or in its member "store", or 0. */
uint64_t node_number(const struct node_state *node, const char *key);
uint64_t node_store_number(const struct node_state *node, const char *key);
uint64_t node_row_count(const struct node_state *node);
/* Returns a figure of a storage daemon's row cache, or 0. */
uint64_t node_cache_number(const struct node_state *node, const char *key);
/* Returns the size of a storage daemon's sorted files, redo log and newest checkpoint. */
uint64_t node_disk_bytes(const struct node_state *node);
/* Returns the node's own description of its replica of a configured shard. The node may be NULL,
 * and so may the result. */
const struct json *node_replica(const struct node_state *node, const struct json *shard);

/* ---- status.c ---- */

/* Derives the state and the note of each node from a survey, and adds the state of etcd and of the
 * backup schedule. */
void report_interpret(struct status_report *report);

/* ---- status_advice.c ---- */

/* Returns sentences that advise a preferred zone for the primaries, or "". */
const char *report_zone_advice(struct status_report *report);

/* ---- status_binlog.c ---- */

/* Returns the leading controller's report on the binlog, or NULL. */
const struct json *report_binlog(const struct status_report *report);
/* Returns a clause about what is wrong with the binlog, or NULL. */
const char *report_binlog_problem(const struct status_report *report);
/* Returns whole lines about the binlog and its stream nodes, or "" if it is off. */
const char *report_binlog_text(struct status_report *report);

/* ---- status_blockers.c ---- */

enum blocker_action { BLOCKERS_NAME, BLOCKERS_KILL };
struct blockers {
    const char *text;  /* One line for each session or prepared XA branch, or "". */
    bool has_sessions; /* Some of the lines are about sessions, which can be killed. */
};
/* Finds the work that keeps buckets from moving or shards from retiring. */
struct blockers report_blockers(struct status_report *report, enum blocker_action action);

/* ---- status_history.c ---- */

/* Returns whether the daemon has a primary, so that its history limits that of the cluster. */
bool node_serves_history(const struct node_state *node);
/* Returns an object with `reach_seconds`, `points`, `bytes`, `is_erasing` and `window_seconds`. It
 * lacks the last if no SQL daemon serves, and is empty if no primary has answered. */
struct json report_history(const struct status_report *report, struct arena *arena);
/* Returns the same in words, or "". */
const char *report_history_text(struct status_report *report);

/* ---- status_hosts.c ---- */

/* Reads an element of "hosts" in a daemon's reply. Its texts end with a NUL. */
struct host_record report_host(struct status_report *report, const struct json *host);
/* Returns "up", "partly up", "down", "empty" or "unreachable". */
const char *report_host_state(const struct status_report *report, const char *name);
/* Returns the names of the host's daemons, such as "meta2* store3 sql2". A star marks the
 * leading controller. */
const char *report_host_daemons(struct status_report *report, const char *name);
/* Returns whole lines about a controller or host whose loss would stop the cluster, or "". */
const char *report_hosts_warning(struct status_report *report);
/* Returns the leading controller's report on the zones, or NULL. */
const struct json *report_zones(const struct status_report *report);
/* Prints the zone that primaries prefer, and the controller's warnings about zones. */
void report_print_zones(struct status_report *report);

/* ---- status_leases.c ---- */

/* Returns whether leases are on, why, and what that costs, or "" if no shard has a secondary. */
const char *report_leases_text(struct status_report *report);

/* ---- status_roles.c ---- */

/* Notes the shards that are settled, and returns whether some daemons should be asked again for the
 * others. `is_due_out` then says which, with one element for each node of the report. */
bool report_review_roles(struct status_report *report, bool *is_due_out);
/* Returns whether the node with this number serves as an in-sync replica of the shard. */
bool replica_is_working(const struct status_report *report, const struct json *shard,
                        uint64_t number);

/* ---- status_skew.c ---- */

/* Returns a list of the tables that have far more rows in one shard than its buckets explain. Each
 * has the members `table`, `shard`, `rows`, `percent` and `even_rows`. */
struct json report_skewed_tables(struct status_report *report);

/* ---- status_upgrade.c ---- */

/* Returns whether a restart would make the daemon run other programs. */
bool node_needs_upgrade(const struct node_state *node);
/* Returns whether the daemon has another version or highest format level than this command. */
bool node_has_other_release(const struct node_state *node);
/* Returns the names of the daemons for which `is_meant` holds, such as "store2, sql2", or "". */
const char *report_names(struct status_report *report,
                         bool (*is_meant)(const struct node_state *node));
/* Returns the cluster's format level, or 0 if no daemon knows it. */
uint64_t report_format_level(const struct status_report *report);
/* Returns sentences about an unfinished upgrade and its next step, or "". */
const char *report_upgrade_note(struct status_report *report);

/* ---- status_verdict.c ---- */

enum health {
    HEALTH_HEALTHY,
    HEALTH_DEGRADED,    /* All rows can be read and written, but something needs attention. */
    HEALTH_UNAVAILABLE, /* Clients cannot read or write at least some rows. */
    HEALTH_UNKNOWN,     /* Whether they can depends on daemons that have not answered in time. */
};
struct verdict {
    enum health health;
    const char *reason; /* A clause such as "store1 is down". */
    const char *next;   /* The command to type next, or an instruction if no command applies. */
    /* The leading controller's report on the failures that the cluster would survive (E14). It is
     * NULL if the cluster may be unavailable, or if that report is missing or outdated. */
    const struct json *tolerance;
};
/* `data_option` is appended to a suggested command (tool_data_option). */
struct verdict status_verdict_of(struct status_report *report, const char *data_option);
const char *health_name(enum health health);
/* Returns the words that follow "the cluster", such as " is healthy". */
const char *health_phrase(enum health health);
/* Returns whether clients are known to reach all rows. */
static inline bool health_is_available(enum health health) {
    return health == HEALTH_HEALTHY || health == HEALTH_DEGRADED;
}
/* Returns the number of a shard's working in-sync replicas, or 0 unless it is known to serve. */
uint32_t shard_copy_count(const struct status_report *report, const struct json *shard);
/* Returns whether the shard is known not to serve (STATUS-VERDICT-4). */
bool shard_is_lost(const struct status_report *report, const struct json *shard);

/* ---- status_print.c ---- */

void report_print(struct status_report *report, const struct verdict *verdict);
void report_print_json(struct status_report *report, const struct verdict *verdict);
/* Gets how many log records the node's replicas lack, compared with their primaries. Returns false
 * if that is unknown, because a primary has not replied. */
bool node_lag(const struct status_report *report, const struct node_state *node, uint64_t *lag_out);
/* Returns the notes of all nodes, one on each line. */
const char *report_notes_text(struct status_report *report);
/* Formats a size with about three digits, such as 1.5G. */
const char *size_text(struct arena *arena, uint64_t bytes);
/* Formats a time in its two largest units, such as 2h05m. */
const char *duration_text(struct arena *arena, unsigned long seconds);

#endif
