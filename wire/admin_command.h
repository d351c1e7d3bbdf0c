/* wire/admin_command.h: the commands of an ADMIN message (wire/admin.h). A number is never reused.
 */
#ifndef WIRE_ADMIN_COMMAND_H
#define WIRE_ADMIN_COMMAND_H

/* The longest frame of a request. */
#define ADMIN_REQUEST_BYTES_MAX 16384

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
    /* Sends RESTART to the node `name`, if its incarnation is still `number`. */
    ADMIN_RESTART = 20,
};

#endif
