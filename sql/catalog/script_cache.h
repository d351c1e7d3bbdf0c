/* script_cache.h: the texts of the Lua scripts of Redis clients, and the list of running scripts.
 *
 * A script is named by the SHA-1 of its text. Each account has its own scripts, and every function
 * here acts for the account of its session. The cache is only in memory.
 */
#ifndef SQL_CATALOG_SCRIPT_CACHE_H
#define SQL_CATALOG_SCRIPT_CACHE_H

#include "base/codec/digest.h"
#include "sql/session/session.h"

#define SCRIPT_TEXT_BYTES_MAX (512 * KIB)

struct script_name {
    uint8_t sha1[DIGEST_SHA1_BYTES];
};

struct script_cache *script_cache_open(struct sql_server *server);
void script_cache_close(struct script_cache *cache);

/* Copies a text of at most SCRIPT_TEXT_BYTES_MAX into this daemon's cache. */
void script_cache_put(struct session *session, const struct script_name *name, struct slice text);
/* Returns false if this daemon lacks the script. The text is valid until the fiber suspends. */
bool script_cache_find(struct session *session, const struct script_name *name,
                       struct slice *text_out);
/* (fiber) Like script_cache_find, but also asks the other SQL daemons. */
bool script_cache_fetch(struct session *session, const struct script_name *name,
                        struct slice *text_out);
/* (fiber) Removes the account's scripts from all SQL daemons that answer. */
void script_cache_flush(struct session *session);

/* A script that SCRIPT KILL can find. Its owner removes the link from its list when it ends. */
struct running_script {
    struct list_link link;
    struct session *session;
    uint64_t started_wall_us;
    bool is_killed;
};
void script_cache_list_running(struct session *session, struct running_script *script);
/* (fiber) Cancels the account's scripts that have run for a second or more, on all SQL daemons.
 * Returns whether there was one. */
bool script_cache_kill(struct session *session);

/* Answers SQL_PEER_SCRIPTS. */
MUST_USE enum status script_cache_answer(struct sql_server *server, struct reader *question,
                                         struct buffer *out);

#endif
