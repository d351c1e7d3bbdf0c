/* wire/admin_command.h: the commands of an ADMIN message (wire/admin.h). A number is never reused.
 */
#ifndef WIRE_ADMIN_COMMAND_H
#define WIRE_ADMIN_COMMAND_H

/* The longest frame of a request. */
#define ADMIN_REQUEST_BYTES_MAX 16384

enum admin_command {
    /* Changes nothing. The reply's payload is the leading controller's status as JSON. */
    ADMIN_DESCRIBE = 1,
};

#endif
