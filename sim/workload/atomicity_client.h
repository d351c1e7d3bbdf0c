/* sim/workload/atomicity_client.h: SQL clients that check that DDL and account statements are
 * atomic (V9).
 *
 * The client of the first SQL daemon runs statements with several effects. The clients of the other
 * daemons write to the table that it alters. All of them keep looking at the schema, so they see
 * both the states during a statement and whatever a crash leaves behind.
 *
 *   (ATOMICITY-CLIENT-1) The two accounts of one CREATE USER exist together or not at all.
 *   (ATOMICITY-CLIENT-2) The new name, the new column, the two new indexes and the dropped index of
 *       one ALTER TABLE appear together.
 *   (ATOMICITY-CLIENT-3) The table of a CREATE TABLE .. SELECT has all its rows if it exists.
 */
#ifndef SIM_WORKLOAD_ATOMICITY_CLIENT_H
#define SIM_WORKLOAD_ATOMICITY_CLIENT_H

#include "sim/workload/sql_client.h"

/* Starts a client. It changes the schema if options->common.makes_tables is set. */
void atomicity_client_open(struct sql_client *client, const struct sql_client_options *options);

#endif
