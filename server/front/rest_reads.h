/* server/front/rest_reads.h: the handlers of RonDB's REST interface. Both run on a fiber. */
#ifndef SERVER_FRONT_REST_READS_H
#define SERVER_FRONT_REST_READS_H

#include "server/front/http_route.h"

struct http_response rest_reads_answer_one(const struct http_call *call);
struct http_response rest_reads_answer_batch(const struct http_call *call);

#endif
