/* rest_json.h: what the parsers of REST requests share. A check that fails sets request->reason. */
#ifndef PROTOCOL_HTTP_REST_JSON_H
#define PROTOCOL_HTTP_REST_JSON_H

#include "protocol/http/rest.h"
#include "row/json/json_build.h"

enum http_code rest_read_document(struct rest_request *request, struct slice body,
                                  struct json *document_out);
/* Returns the member, or NULL if it is absent or null. */
const struct json *rest_member(const struct json *object, const char *name);
/* Returns the text of a string. It is empty for other values and for NULL. */
struct slice rest_text(const struct json *json);

/* Returns false. */
bool rest_refuse(struct rest_request *request, const char *reason);
/* Refuses an object that has other members than the `names`, which end with NULL. */
bool rest_check_members(struct rest_request *request, const struct json *object,
                        const char *const *names);
bool rest_check_name(struct rest_request *request, struct slice name);
/* Checks readColumns, which may be NULL, but not the names in it. */
bool rest_check_read_columns(struct rest_request *request, const struct json *columns);

#endif
