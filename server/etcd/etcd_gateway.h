/* server/etcd/etcd_gateway.h: calls to the JSON gateway of an etcd cluster, with failover between
 * its members. It works with etcd 3.4 and later. */
#ifndef SERVER_ETCD_ETCD_GATEWAY_H
#define SERVER_ETCD_ETCD_GATEWAY_H

#include "io/http_client.h"
#include "row/json/json_build.h"

#define ETCD_ENDPOINTS_MAX  7
#define ETCD_URLS_BYTES_MAX 832

struct etcd_gateway;

struct etcd_gateway_options {
    struct loop *loop;
    struct chunk_source *source;
    const char *urls;                    /* A list that etcd_urls_are_valid accepts, or "". */
    struct http_credentials credentials; /* The paths must outlive the gateway. */
    /* The time after which an unanswered call is also sent to the next member. A call ends after 20
     * times as long. 0 selects the default of 100 ms. */
    uint32_t hedge_ms;
    uint32_t timeout_scale; /* The factor for all failure timeouts (N7). 0 means 1. */
    bool is_quiet;          /* Failures are not logged. */
};

/* Returns whether the text is a list of 1 to ETCD_ENDPOINTS_MAX URLs, separated by commas. */
bool etcd_urls_are_valid(const char *urls);

struct etcd_gateway *etcd_gateway_open(const struct etcd_gateway_options *options);
/* Closes the gateway, without calling done() for the calls in progress. */
void etcd_gateway_close(struct etcd_gateway *gateway);
/* Replaces the members in the next turn of the loop. While the list is empty, all calls fail. */
void etcd_gateway_set_urls(struct etcd_gateway *gateway, const char *urls);

struct etcd_answer {
    const struct json *json; /* etcd's reply, or NULL if no member has given one in time. */
    const char *failure;     /* Without a reply, the reason of the last failed attempt. */
    /* The call may have been executed without a reply, and it may still be. With a reply, this
     * concerns another copy of the call. */
    bool is_in_doubt;
    struct arena *arena; /* Memory that lasts as long as the answer. */
};

struct etcd_call {
    const char *path;  /* A string constant such as "/v3/kv/range". */
    struct slice body; /* It is copied. */
    /* Further copies of the call do no harm, even if they arrive much later. Otherwise it is only
     * sent again if it has certainly not reached a member. */
    bool may_repeat;
    /* Called once, in a later turn of the loop, unless it is NULL. The answer is valid until it
     * returns. It may start calls, but must not close the gateway. */
    void (*done)(void *context, const struct etcd_answer *answer);
    void *context;
};
void etcd_gateway_call(struct etcd_gateway *gateway, const struct etcd_call *given);

/* Returns whether the member with this URL has passed its last probe. */
bool etcd_gateway_is_healthy(const struct etcd_gateway *gateway, const char *url);
/* Adds "members" to a JSON object, with the health of each member at its last probe. */
void etcd_gateway_describe(const struct etcd_gateway *gateway, struct json_builder *json);

/* Returns a 64-bit number of a reply, which etcd writes as a string and omits if it is 0. */
uint64_t etcd_number(const struct json *value);

#endif
