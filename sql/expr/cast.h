/* cast.h: a mark that coerce.c puts on a cast, and that only cast.c reads. */
#ifndef SQL_EXPR_CAST_H
#define SQL_EXPR_CAST_H

/* This bit of `ordinal`, the one after CAST_IN_DEFINITION, marks a number that is compared with a
 * DATE or DATETIME column. As in MySQL, every month then has 31 days, so 20240231 is a date. */
#define CAST_TAKES_ANY_DAY 0x200u

#endif
