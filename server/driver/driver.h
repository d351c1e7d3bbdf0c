/* server/driver/driver.h: runs deterministic state machines on real sockets, disks and clocks.
 *
 * A driver runs all state machines of a process in one thread. A turn is one iteration of its event
 * loop. It waits for events and passes each to its machine as one step. It then delivers local
 * messages and runs fibers until no work is left, fires the deadlines that are due, and sends once
 * to each peer. Machines of the same driver exchange messages by pointer, normally within one turn.
 */
#ifndef SERVER_DRIVER_DRIVER_H
#define SERVER_DRIVER_DRIVER_H

#include "wire/configuration.h"
#include "wire/step.h"

struct etcd_store_options;
struct json_builder;
struct liveness_page;
struct loop;
struct scheduler;

struct driver;
/* The driver's record of one state machine, with its deadline and its pending effects (the messages
 * and disk operations that it has requested). */
struct driven;

struct driver_options {
    struct loop *loop;
    struct chunk_source *source;
    uint16_t node; /* The node number by which peers know this process. */
    uint8_t role;
    struct slice secret;
    uint32_t timeout_scale;   /* The factor for all failure timeouts (N7). 0 means 1. */
    const char *certificates; /* The folder with the host's certificates, or NULL. */
    /* This process's liveness page, which shows other processes on the host whether it is alive
     * (io/liveness.h), or NULL. */
    struct liveness_page *liveness_page;
    /* Whether the driver tells its state machines when a storage daemon of this host dies. The
     * controller's process sets this. */
    bool watches_liveness;
    /* Adds facts about the process, such as its uptime, to a status reply. It may be NULL. */
    void (*describe_process)(void *process, struct json_builder *json);
    /* Carries out a command of the tool, and returns the status for the reply. It returns
     * UNSUPPORTED for the commands of the state machines. It may be NULL. */
    enum status (*obey)(void *process, const struct admin *command);
    void *process;
};

struct driver *driver_open(const struct driver_options *options);
/* Frees the driver. The caller closes the state machines afterwards. */
void driver_close(struct driver *driver);
struct peers *driver_peers(struct driver *driver);
struct slow_steps *driver_slow_steps(struct driver *driver);

struct machine_options {
    uint16_t node;
    void (*step)(void *machine, const struct event *event, struct effects *out);
    void (*describe)(const void *machine, struct json_builder *json);
    /* Returns the machine's scheduler, for which it gets EVENT_QUANTUM. It may be NULL. */
    struct scheduler *(*scheduler)(void *machine);
    const char *name; /* The machine's key in the status JSON: "store", "cluster" or "meta". */
    /* An existing directory for the machine's files, or NULL if it has none. */
    const char *disk_directory;
    /* The path of the machine's configuration store, or NULL if it has none. */
    const char *store_path;
    const struct etcd_store_options *etcd; /* An etcd that replaces that file, or NULL. */
    /* If not NULL, this receives config_store_jobs_failing_members before each step. */
    void (*set_failing_members)(void *machine, uint32_t mask);
    /* Returns whether clients wait for the machine's next deadline. It may be NULL. */
    bool (*wants_precision)(const void *machine);
};
/* Registers a state machine. The caller then opens the machine with the effects from
 * driven_effects, and calls driven_start. Returns the status of config_store_jobs_open. */
MUST_USE enum status driver_add(struct driver *driver, const struct machine_options *options,
                                struct driven **driven_out);
struct effects *driven_effects(struct driven *driven);
void driven_start(struct driven *driven, void *machine);
/* Executes the effects (requests such as messages to send) that the state machine has added while
 * it was not handling an event. That happens when fibers call the cluster client after
 * cluster_bind. */
void driven_carry_out(struct driven *driven);

/* Callbacks for work other than state machines, which the driver does in each iteration of its
 * event loop. The SQL daemon's clients and fibers (server/front/front.h) are such a guest of the
 * driver. */
struct driver_guest {
    void *context;
    /* Does the short work that is ready. Returns true if there was any, and the driver then
     * calls it again. */
    bool (*run)(void *context, uint64_t now_us);
    /* Called at the end of each event loop iteration, to send buffered output. */
    void (*flush)(void *context);
    /* Returns when `run` has to be called next, or UINT64_MAX if only an event can create work. */
    uint64_t (*deadline_us)(void *context);
    void (*describe)(void *context, struct json_builder *json);
    /* Answers the commands about blockers, and ADMIN_READ_WORKLOAD. It may be NULL. */
    void (*answer_tool)(void *context, const struct admin *request, struct json_builder *json);
    /* The guest's scheduler, or NULL, and the function that runs its next entry in a quantum. */
    struct scheduler *scheduler;
    void (*run_quantum)(void *context, uint64_t now_us);
};
void driver_set_guest(struct driver *driver, const struct driver_guest *guest);

/* Runs one turn of the event loop. It waits for events until `until_us` at the latest. */
void driver_turn(struct driver *driver, uint64_t until_us);
/* Returns the reason why a state machine wants the process to exit (EFFECT_STOP), or NULL. */
const char *driver_stop_reason(const struct driver *driver);
enum stop_kind driver_stop_kind(const struct driver *driver);
/* Returns whether the controller has sent RESTART to this process. */
bool driver_is_asked_to_restart(const struct driver *driver);
/* Returns whether that request is for good, because the SQL daemon's host has left (E1). */
bool driver_is_removed(const struct driver *driver);
/* Returns until when the controller lets a SQL daemon wait for its open transactions, or 0 if it
 * has never asked the daemon to prepare for its exit (wire/hand_over.h). */
uint64_t driver_prepares_until_us(const struct driver *driver);
/* Returns the newest cluster configuration that the driver has seen, or NULL if there is none yet.
 * It is valid until the next driver_turn. */
const struct cluster_configuration *driver_configuration(const struct driver *driver);
/* Returns whether the leading controller has sent a configuration. One from a standby may describe
 * an earlier process of this node. */
bool driver_has_heard_leader(const struct driver *driver);
/* Adds the status of all state machines, and of the SQL server if this process has one (struct
 * driver_guest), to a JSON object. */
void driver_describe(struct driver *driver, struct json_builder *json);

#endif
