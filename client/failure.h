/* failure.h: an error together with the memory of its message. */
#ifndef CLIENT_FAILURE_H
#define CLIENT_FAILURE_H

#include "base/bytes.h"
#include "client/tessera.h"

#define OUT_OF_MEMORY "libtessera is out of memory"

/* error.message points into the struct, so copy it only with tessera_failure_copy. */
struct failure {
    struct tessera_error error;
    char text[768];
};

static inline struct tessera_error error_of(enum tessera_status status, const char *message) {
    return (struct tessera_error){status, 0, message};
}

/* These fill in the failure and return its status. */
enum tessera_status tessera_failure_set(struct failure *failure, enum tessera_status status,
                                        const char *format, ...) PRINTF_LIKE(3, 4);
enum tessera_status tessera_failure_copy(struct failure *failure,
                                         const struct tessera_error *error);
enum tessera_status tessera_failure_no_memory(struct failure *failure);
/* Decodes an ERR packet. TESSERA_UNAVAILABLE means that the server is closing the connection, and
 * has not run the statement. */
enum tessera_status tessera_failure_decode(struct failure *failure, struct slice payload);

#endif
