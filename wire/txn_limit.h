/* wire/txn_limit.h: how a primary refuses a transaction that has outgrown its memory (L11). */
#ifndef WIRE_TXN_LIMIT_H
#define WIRE_TXN_LIMIT_H

/* This bit is set in the error_detail of a ROWS or WRITTEN message whose status is FULL for that
 * reason. The other bits are the limit in MiB. */
#define TXN_LIMIT_DETAIL 0x80000000u

#endif
