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
/* Sends the SCHEMA messages that are due. Also answers the DDL requests that have timed out, and
 * those whose result all SQL daemons have received. */
void dictionary_work(struct controller *controller);
void dictionary_on_peer(struct controller *controller, const struct peer *peer);
uint64_t dictionary_deadline(const struct controller *controller);
void dictionary_decide(struct controller *controller, struct decision *decision);
/* Called after a decision that changed the dictionary has been applied to the in-memory state. */
void dictionary_on_decided(struct controller *controller);
/* Fails the requests of a decision that the system shard could not store. Returns whether there
 * were any. A job that has not committed rolls back (JOB-5). */
bool dictionary_on_refused(struct controller *controller, enum status status);
/* Called while the system shard does not answer. Ends the waits of the running jobs' requesters,
 * and of the requests that arrived before `since_us`. */
void dictionary_on_stalled(struct controller *controller, uint64_t since_us);
void dictionary_describe(const struct controller *controller, struct json_builder *json);

/* ---- sending the dictionary to SQL daemons (dictionary_push.c) ---- */

/* Sends the entries that a decision changes. Call it before the decision is applied. Returns false
 * if they are too large for one message: the caller then calls dictionary_push_to_all after it has
 * applied the decision. */
bool dictionary_push(struct controller *controller, const struct decision *decision);
/* These begin a transfer of the whole dictionary, which replaces one that is under way. */
void dictionary_push_whole(struct controller *controller, uint16_t node);
void dictionary_push_to_all(struct controller *controller);
void dictionary_on_next(struct controller *controller, const struct message *message);
/* Handles a SQL daemon's report of the dictionary version that it has. */
void dictionary_on_learned(struct controller *controller, const struct message *message);
void transfer_end(struct transfer *transfer);

/* ---- giving new shards the table definitions (shard_load.c) ---- */

void shard_load_open(struct controller *controller);
void shard_load_close(struct controller *controller);
/* Begins anew, because the dictionary has been loaded again. */
void shard_load_reset(struct controller *controller);
/* Call this only while no write of the dictionary is in flight, and before any other run works. */
void shard_load_work(struct controller *controller);
uint64_t shard_load_deadline(const struct controller *controller);
/* Ends the stage is_loading of the shards that have all definitions. */
void shard_load_decide(const struct controller *controller, struct decision *decision);

/* ---- the first state of a new binlog (stream.c) ---- */

void stream_work(struct controller *controller);
/* Adds the next table definitions to the decision. Returns false if none are due. */
bool stream_decide(struct controller *controller, struct decision *decision);

#endif
