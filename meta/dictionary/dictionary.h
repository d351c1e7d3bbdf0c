/* meta/dictionary/dictionary.h: the queue of DDL requests, and the distribution of the data
 * dictionary to SQL daemons, new shards and a new binlog. */
#ifndef META_DICTIONARY_DICTIONARY_H
#define META_DICTIONARY_DICTIONARY_H

#include "meta/job/sql_daemon.h"

/* ---- the data dictionary (dictionary.c) ---- */

void dictionary_open(struct controller *controller);
void dictionary_close(struct controller *controller);
void dictionary_on_load(struct controller *controller);
/* Called when the configuration store has committed a decision that declares a SQL daemon dead or
 * replaces its registration. */
void dictionary_on_daemon_ended(struct controller *controller);
void dictionary_on_ddl(struct controller *controller, const struct message *message);
void dictionary_on_done(struct controller *controller, const struct message *message);
/* Passes a DISK_FULL or READ_FAILED on to the SQL daemons that wait for schema changes. */
void dictionary_on_explanation(struct controller *controller, const struct message *message);
/* Sends the shards the schema changes that are due. Also answers the DDL requests that have timed
 * out, and those whose result all SQL daemons have received. */
void dictionary_work(struct controller *controller);
void dictionary_on_peer(struct controller *controller, const struct peer *peer);
uint64_t dictionary_deadline(const struct controller *controller);
void dictionary_decide(struct controller *controller, struct decision *decision);
/* Called after a decision that changed the dictionary has been applied to the in-memory state. */
void dictionary_on_decided(struct controller *controller);
/* Fails the DDL requests of a dictionary write that the system shard refused. Returns whether there
 * were any. A schema change that has not committed rolls back (JOB-5). */
bool dictionary_on_refused(struct controller *controller, enum status status);
/* Called while the system shard does not answer. Sends an error to the SQL daemons that wait for a
 * running job, or for a request that arrived before `since_us`, so that their clients do not
 * hang. */
void dictionary_on_stalled(struct controller *controller, uint64_t since_us);
void dictionary_describe(const struct controller *controller, struct json_builder *json);

/* ---- the dropped tables that the history keeps (release.c) ---- */

/* Learns which dropped tables and columns the history no longer needs (H5). */
void drop_on_release(struct controller *controller, const struct message *message);
/* Makes the next decision release all that was dropped up to a dictionary version. */
void release_up_to(struct controller *controller, uint32_t version);
bool release_is_due(const struct controller *controller);

/* ---- sending the dictionary to SQL daemons (dictionary_push.c) ---- */

/* Sends the entries that a decision changes. Call it before the decision is applied. Returns false
 * if they are too large for one message: the caller then calls dictionary_push_to_all after it has
 * applied the decision. */
bool dictionary_push(struct controller *controller, const struct decision *decision);
/* These start sending the whole dictionary to SQL daemons, and abandon any earlier transfer. */
void dictionary_push_whole(struct controller *controller, uint16_t node);
void dictionary_push_to_all(struct controller *controller);
void dictionary_on_next(struct controller *controller, const struct message *message);
/* Handles a SQL daemon's report of the dictionary version that it has. */
void dictionary_on_learned(struct controller *controller, const struct message *message);
void transfer_end(struct transfer *transfer);

/* ---- giving new shards the table definitions (shard_load.c) ---- */

void shard_load_open(struct controller *controller);
void shard_load_close(struct controller *controller);
/* Restarts the sending of definitions to new shards, as is needed after a dictionary reload. */
void shard_load_reset(struct controller *controller);
/* Sends the next table definitions to new shards. Call it while no dictionary write is in flight,
 * and before jobs send their messages, so that no schema change bypasses these shards. */
void shard_load_work(struct controller *controller);
uint64_t shard_load_deadline(const struct controller *controller);
/* Marks the new shards that have received all table definitions as ready to take rows. */
void shard_load_decide(const struct controller *controller, struct decision *decision);

/* ---- giving a new binlog the existing table definitions (stream.c) ---- */

void stream_work(struct controller *controller);
/* Copies the next batch of table definitions for a new binlog. Returns false if none are due. */
bool stream_decide(struct controller *controller, struct decision *decision);

#endif
