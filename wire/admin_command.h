/* wire/admin_command.h: the commands of an ADMIN message (wire/admin.h). A number is never reused.
 */
#ifndef WIRE_ADMIN_COMMAND_H
#define WIRE_ADMIN_COMMAND_H

/* The longest frame of a request. */
#define ADMIN_REQUEST_BYTES_MAX 16384
/* The lease on restarts ends this long after its last renewal. */
#define ADMIN_LEASE_US 10000000
/* The longest delay of repairs is 30 days. */
#define ADMIN_REPAIR_DELAY_S_MAX 2592000

enum admin_command {
    /* Changes nothing. The reply's payload is the leading controller's status as JSON. */
    ADMIN_DESCRIBE = 1,
    /* Sets the wanted number of replicas to `number` (E1). */
    ADMIN_REPLICAS = 2,
    /* Makes the host with this name or address leave. The reply's payload is its name. */
    ADMIN_LEAVE = 3,
    /* Withdraws an ADMIN_LEAVE, unless the host's daemons have been told to exit. */
    ADMIN_STAY = 4,
    /* Records the cluster's first host. The payload is its record (wire/host.h). */
    ADMIN_FOUND = 10,
    /* Adds a token. The payload is its SHA-256, and `number` its expiry in seconds since 1970. The
     * reply's payload is the record of the leader's host. An empty payload revokes all tokens. */
    ADMIN_INVITE = 11,
    /* Admits a host (wire/join.h). It is the only command that needs neither the cluster's secret
     * nor a certificate. The receiving driver sets `number` to the seconds since 1970. A
     * standby's reply has the list of host_controllers as its payload. */
    ADMIN_JOIN = 12,
    /* Gives the host with this name or address the zone in the payload, which may be empty (E8). */
    ADMIN_LABEL_ZONE = 13,
    /* Makes primaries prefer the zone `name`, or no zone if that is empty. */
    ADMIN_PREFER_ZONE = 14,
    /* Sends RESTART to the node `name`, if its incarnation is still `number`. */
    ADMIN_RESTART = 20,
    /* Raises the format level to the highest one that all nodes read (E7). */
    ADMIN_RAISE_LEVEL = 21,
    /* Takes or renews the lease on restarts for the command with the random id `number`, which
     * `name` describes. The status is DUPLICATE while another command holds it. */
    ADMIN_LEASE_RESTARTS = 22,
    /* Ends that lease, if the command `number` holds it. */
    ADMIN_RELEASE_RESTARTS = 23,
    /* Works like ADMIN_RESTART, but the node only prepares to stop (wire/hand_over.h). */
    ADMIN_PREPARE_RESTART = 25,
    /* Lets the changes of members that are under way go on although transactions abort. With a
     * `name`, it applies only to that leaving host, and with a `number` only to that leaving node.
     * A new leader does not remember it. */
    ADMIN_FORCE = 26,
    /* Seals the logs of all storage nodes before the cluster stops (E16). The status is UNAVAILABLE
     * if a replica is not in sync and `number` is 0, TIMEOUT while the nodes sync, and then OK. */
    ADMIN_SEAL = 27,
    /* To any daemon. It exits with EXIT_HOST_DOWN, and its supervisor stops the whole host. */
    ADMIN_STOP_HOST = 28,
    /* Gives up the lost node group of the storage daemon `name` (R15), if `number` is the id of the
     * plan for that. With 0, the reply's payload is the plan (meta/placement/lost_group.h). */
    ADMIN_GIVE_UP = 29,
    /* Makes the shard `number` the wanted owner of the set of buckets in the payload. That lasts
     * until the cluster next changes its shape, or rebalancing is paused or resumed. */
    ADMIN_MOVE_BUCKETS = 30,
    /* Stops the moves of buckets, and keeps spares from forming new node groups. */
    ADMIN_PAUSE_REBALANCING = 31,
    /* Ends such a pause, and evens out the buckets. */
    ADMIN_RESUME_REBALANCING = 32,
    /* Makes single storage and SQL daemons leave. The payload lists their numbers, each a u16. */
    ADMIN_LEAVE_NODES = 33,
    /* Withdraws that for the listed daemons, unless they have been told to exit. The numbers of
     * those that have been removed become free for new daemons. */
    ADMIN_STAY_NODES = 34,
    /* Sets the seconds after which a dead or slow node is replaced to `number` (E15). */
    ADMIN_REPAIR_DELAY = 35,
    /* These stop such replacements, and allow them again. */
    ADMIN_SUSPEND_REPAIRS = 36,
    ADMIN_RESUME_REPAIRS = 37,
    /* Sets how many storage and SQL daemons the host `name` runs, which the payload gives as two
     * u16. It reserves further node numbers if necessary. The reply's payload is the host's record.
     */
    ADMIN_SIZE_HOST = 40,
    /* To a SQL daemon. It finds the sessions that hold a snapshot below `number`, or one of the
     * transactions in the payload, each a u32 incarnation and a u64 number. The reply is a
     * STATUS_REPLY that lists them. */
    ADMIN_FIND_BLOCKERS = 45,
    /* The same, but it also kills those sessions. */
    ADMIN_KILL_BLOCKERS = 46,
    /* To a storage daemon. Until it exits, it keeps within `number` bytes of memory, or within
     * those that it had at its start if they are fewer. */
    ADMIN_LIMIT_MEMORY = 47,
    /* To any daemon. It stores the payload as its host's secret, and `name` as the CA unless that
     * is empty (N9). The status is BUSY until it uses both. `number` is the same in each
     * repetition. */
    ADMIN_SET_CREDENTIALS = 48,
    /* To the controller of the same host. `name` is the fingerprint of the new master key. */
    ADMIN_SET_KEY_FINGERPRINT = 49,
    /* Turns the binlog on, or changes its limits (S6). The payload is empty or a struct
     * binlog_limits, in which 0 keeps a value. */
    ADMIN_BINLOG_ON = 50,
    /* Ends the stream. The stream nodes delete their files. */
    ADMIN_BINLOG_OFF = 51,
    /* To a SQL daemon. The reply is a STATUS_REPLY with a page of its workload log after the cursor
     * `number`. The payload is a u64, the age in microseconds from which an interval is closed. */
    ADMIN_READ_WORKLOAD = 52,
};

#endif
