/* clone.h: CREATE TABLE .. CLONE and CREATE DATABASE .. CLONE (B6).
 *
 * A clone is a backup and a restore within one SQL daemon. It reads a kept snapshot or a restore
 * point, so it takes no lock on its source, and installs stored state, so it evaluates no SQL of
 * the source.
 *
 *     list and authorize --> routines, events --> fill tables under staging names --> triggers
 *                        --> one RENAME TABLE --> views
 *
 *   (CLONE-1) No table has its name before all tables have all their rows and triggers. A failure
 *       removes the staged tables, and a crash leaves them under names that begin with "#clone".
 *   (CLONE-2) No definition of the clone names the source's database, except in a string. No
 *       foreign key leaves the clone, because it would restrict the writers of its parent.
 */
#ifndef SQL_STATEMENT_CLONE_CLONE_H
#define SQL_STATEMENT_CLONE_CLONE_H

#include "sql/statement/statement.h"

statement_handler clone_run;
/* Runs FLASHBACK TABLE and FLASHBACK DATABASE, to which CLONE-2 does not apply (flashback.c). */
statement_handler flashback_dropped;

#endif
