/* failure.c: statuses, their names, and the classification of the server's errors. */
#include "client/failure.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/version.h"
#include "protocol/mysql/client_packet.h"

/* The numbers are written out because Tessera's own list lacks those that only MySQL sends. */
static const struct {
    uint16_t number;
    enum tessera_status status;
} classes[] = {
    {1022, TESSERA_DUPLICATE},       /* ER_DUP_KEY */
    {1062, TESSERA_DUPLICATE},       /* ER_DUP_ENTRY */
    {1586, TESSERA_DUPLICATE},       /* ER_DUP_ENTRY_WITH_KEY_NAME */
    {1761, TESSERA_DUPLICATE},       /* ER_FOREIGN_DUPLICATE_KEY_WITH_CHILD_INFO */
    {1205, TESSERA_CONFLICT},        /* ER_LOCK_WAIT_TIMEOUT */
    {1213, TESSERA_CONFLICT},        /* ER_LOCK_DEADLOCK */
    {3572, TESSERA_CONFLICT},        /* ER_LOCK_NOWAIT */
    {1412, TESSERA_SCHEMA_CHANGED},  /* ER_TABLE_DEF_CHANGED */
    {1615, TESSERA_SCHEMA_CHANGED},  /* ER_NEED_REPREPARE */
    {1044, TESSERA_DENIED},          /* ER_DBACCESS_DENIED_ERROR */
    {1045, TESSERA_DENIED},          /* ER_ACCESS_DENIED_ERROR */
    {1142, TESSERA_DENIED},          /* ER_TABLEACCESS_DENIED_ERROR */
    {1143, TESSERA_DENIED},          /* ER_COLUMNACCESS_DENIED_ERROR */
    {1227, TESSERA_DENIED},          /* ER_SPECIFIC_ACCESS_DENIED_ERROR */
    {1370, TESSERA_DENIED},          /* ER_PROCACCESS_DENIED_ERROR */
    {1698, TESSERA_DENIED},          /* ER_ACCESS_DENIED_NO_PASSWORD_ERROR */
    {1862, TESSERA_DENIED},          /* ER_MUST_CHANGE_PASSWORD_LOGIN */
    {3118, TESSERA_DENIED},          /* ER_ACCOUNT_HAS_BEEN_LOCKED */
    {3955, TESSERA_DENIED},          /* ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_... */
    {1053, TESSERA_UNAVAILABLE},     /* ER_SERVER_SHUTDOWN */
    {4031, TESSERA_UNAVAILABLE},     /* ER_CLIENT_INTERACTION_TIMEOUT */
    {1180, TESSERA_UNKNOWN_OUTCOME}, /* ER_ERROR_DURING_COMMIT */
};

const char *tessera_version(void) { return TESSERA_VERSION; }

const char *tessera_status_name(enum tessera_status status) {
    switch (status) {
    case TESSERA_OK: return "OK";
    case TESSERA_NOT_FOUND: return "NOT_FOUND";
    case TESSERA_DUPLICATE: return "DUPLICATE";
    case TESSERA_CONFLICT: return "CONFLICT";
    case TESSERA_ABORTED: return "ABORTED";
    case TESSERA_UNAVAILABLE: return "UNAVAILABLE";
    case TESSERA_TIMEOUT: return "TIMEOUT";
    case TESSERA_UNKNOWN_OUTCOME: return "UNKNOWN_OUTCOME";
    case TESSERA_SCHEMA_CHANGED: return "SCHEMA_CHANGED";
    case TESSERA_DENIED: return "DENIED";
    case TESSERA_SERVER_ERROR: return "SERVER_ERROR";
    case TESSERA_INVALID: return "INVALID";
    case TESSERA_NO_MEMORY: return "NO_MEMORY";
    case TESSERA_PENDING: return "PENDING";
    }
    return "?";
}

enum tessera_status tessera_failure_set(struct failure *failure, enum tessera_status status,
                                        const char *format, ...) {
    char text[sizeof failure->text]; /* An argument may point into the failure itself. */
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    memcpy(failure->text, text, strlen(text) + 1);
    failure->error = error_of(status, failure->text);
    return status;
}

enum tessera_status tessera_failure_copy(struct failure *failure,
                                         const struct tessera_error *error) {
    unsigned number = error->number;
    tessera_failure_set(failure, error->status, "%s", error->message);
    failure->error.number = number;
    return failure->error.status;
}

enum tessera_status tessera_failure_no_memory(struct failure *failure) {
    return tessera_failure_set(failure, TESSERA_NO_MEMORY, OUT_OF_MEMORY);
}

enum tessera_status tessera_failure_decode(struct failure *failure, struct slice payload) {
    struct slice message;
    uint16_t number = client_packet_error(payload, &message);
    enum tessera_status status = TESSERA_SERVER_ERROR;
    for (size_t i = 0; i < ARRAY_COUNT(classes); i++) {
        if (classes[i].number == number) status = classes[i].status;
    }
    int size = (int)message.size;
    tessera_failure_set(failure, status, "%.*s", size, size == 0 ? "" : (const char *)message.data);
    failure->error.number = number;
    return status;
}
