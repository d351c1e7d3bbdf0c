/* refusal.c: maps each status to its class of refusal.
 *
 * The switch has no default, so a new status does not compile until it is classified here.
 */
#include "cluster/rpc/refusal.h"

enum refusal refusal_of(enum status status) {
    switch (status) {
    case STATUS_BUSY: return REFUSAL_RETRY;
    case STATUS_WRONG_PRIMARY:
    case STATUS_OLD_TERM:
    case STATUS_UNAVAILABLE: return REFUSAL_REROUTE;
    case STATUS_OLD_MAP: return REFUSAL_MOVED;
    case STATUS_OLD_SCHEMA: return REFUSAL_PLAN_AGAIN;
    case STATUS_DEADLOCK:
    case STATUS_ABORTED:
    case STATUS_WRONG_ORDER: return REFUSAL_OF_TXN;
    case STATUS_OK:
    case STATUS_CORRUPT:
    case STATUS_FULL:
    case STATUS_DISK_FULL:
    case STATUS_NOT_FOUND:
    case STATUS_DUPLICATE:
    case STATUS_TOO_LARGE:
    case STATUS_OUT_OF_RANGE:
    case STATUS_INVALID:
    case STATUS_LOCK_TIMEOUT:
    case STATUS_LOCK_NOWAIT:
    case STATUS_UNKNOWN_OUTCOME:
    case STATUS_OLD_SNAPSHOT:
    case STATUS_CANCELLED:
    case STATUS_TIMEOUT:
    case STATUS_UNSUPPORTED:
    case STATUS_DENIED:
    case STATUS_DIVISION_BY_ZERO:
    case STATUS_NO_DISTANCE:
    case STATUS_TRUNCATED:
    case STATUS_END:
    case STATUS_NOT_CACHED:
    case STATUS_DAMAGED:
    case STATUS_SNAPSHOT_ENDED: return REFUSAL_OF_REQUEST;
    }
    return REFUSAL_OF_REQUEST; /* The peer sent a status that this release does not know. */
}
