/* sql/query/risk.h: tells the history which of a session's statements are risky (H4). */
#ifndef SQL_QUERY_RISK_H
#define SQL_QUERY_RISK_H

#include "cluster/past/change.h"

struct ast_statement;
struct bound_statement;
struct query;
struct session;

/* Returns whether the history is on, and lists the changes of the running statement. */
bool risk_is_listed(struct session *session);
/* Describes the session's account and a statement, in the frame's arena. It may yield. */
struct past_label risk_label_of(struct session *session, const struct ast_statement *statement,
                                uint32_t parse_mode);
/* These surround an outermost statement that may write. The second follows only a success. */
void risk_begin_statement(struct session *session, const struct query *query,
                          const struct bound_statement *bound);
void risk_end_statement(struct session *session, const struct query *query,
                        const struct ast_statement *statement);

#endif
