/* server/front/rest_call.h: what the handlers of the REST interface share.
 *
 *   (REST-CALL-1) A value is decoded only after its table was described to this account. So even
 *       the error for a bad value reveals nothing about a table or a column without privileges.
 */
#ifndef SERVER_FRONT_REST_CALL_H
#define SERVER_FRONT_REST_CALL_H

#include "protocol/http/rest.h"
#include "server/front/http_route.h"

struct rest_request rest_call_request(const struct http_call *call);
/* Returns an empty batch that has the call's arena and description. */
struct key_batch rest_call_batch(const struct http_call *call);
/* Returns the named column among those that the account sees, or NULL. */
const struct key_column *rest_call_column(const struct http_call *call,
                                          const struct key_columns *columns, struct slice name);
/* Decodes a value for a column, which may be NULL. Returns NULL, or a message for the client. */
const char *rest_call_decode(const struct rest_request *request, const struct key_column *column,
                             const struct json *given, struct value *value_out);
const char *rest_call_error_text(const struct http_call *call, const struct key_error *error);
/* Returns the response for an error, with the status `otherwise` if the error has no other. */
struct http_response rest_call_error(const struct http_call *call, const struct key_error *error,
                                     enum http_code otherwise);

#endif
