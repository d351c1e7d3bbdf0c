/* wire/txn_limit.h: the error_detail of ROWS and WRITTEN that protects a shard's memory. */
#ifndef WIRE_TXN_LIMIT_H
#define WIRE_TXN_LIMIT_H

/* With FULL: the open transactions of the account have their share (M5). */
#define TXN_LIMIT_DETAIL 0x80000000u
/* With FULL: a row with its index entries can never fit (M4). */
#define ROW_LIMIT_DETAIL 0x40000000u
/* With the previous bit: it is the old versions of the row that leave no room for another. */
#define HISTORY_LIMIT_DETAIL 0x10000000u
/* The bits that hold either limit in MiB. */
#define LIMIT_DETAIL_MIB 0x00ffffffu
/* With BUSY: the WRITE has waited without its operations, and should be sent again now (M3). */
#define RESEND_DETAIL 0x20000000u

#endif
