/* server/front/rest_routes.h: the handlers of RonDB's REST interface. Both run on a fiber. */
#ifndef SERVER_FRONT_REST_ROUTES_H
#define SERVER_FRONT_REST_ROUTES_H

#include "server/front/http_route.h"

/* Answers a read, write or delete by key, or a batch of them. */
struct http_response rest_keys_answer(const struct http_call *call);
struct http_response rest_scan_answer(const struct http_call *call);

#endif
