/* join.c: the encoding of a request to join a cluster, and of the reply.
 *
 *   request: | masked token | host record | has etcd options u8 | etcd prefix |
 *   grant:   | host record | durability u8 | replicas u8 | controllers | hosts | secret |
 *            | authority | etcd URLs | etcd prefix | proof |
 */
#include "wire/join.h"

#include "base/codec/digest.h"
#include "wire/configuration.h"

enum { OVERHEAD_BYTES_MAX = 64 }; /* The small fields, and the lengths of the texts. */

static void session_sign(const struct join_session *session, struct slice label,
                         uint8_t out[DIGEST_SHA256_BYTES]) {
    uint8_t text[DIGEST_SHA256_BYTES];
    digest_sha256((const struct slice[]){label, session->binding}, 2, text);
    digest_hmac_sha256(slice_of(session->token_hash, sizeof session->token_hash),
                       slice_of(text, sizeof text), out);
}

void join_token_mask(const struct join_session *session, uint8_t token_io[JOIN_TOKEN_BYTES]) {
    uint8_t mask[DIGEST_SHA256_BYTES];
    session_sign(session, SLICE_LITERAL("host"), mask);
    for (size_t i = 0; i < JOIN_TOKEN_BYTES; i++) token_io[i] ^= mask[i];
}

void join_grant_prove(const struct join_session *session, uint8_t proof_out[JOIN_PROOF_BYTES]) {
    session_sign(session, SLICE_LITERAL("cluster"), proof_out);
}

struct slice join_request_encode(const struct join_request *request, struct arena *arena) {
    size_t size = request->masked_token.size + host_encoded_size(&request->host) +
                  request->etcd_prefix.size + OVERHEAD_BYTES_MAX;
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    writer_slice(&writer, request->masked_token);
    host_write(&writer, &request->host);
    writer_u8(&writer, request->has_etcd_options);
    writer_slice(&writer, request->etcd_prefix);
    CHECK(!writer.failed);
    return writer_written(&writer);
}

enum status join_request_decode(struct slice bytes, struct join_request *request_out) {
    struct reader reader = reader_of(bytes);
    request_out->masked_token = reader_slice(&reader);
    host_read(&reader, &request_out->host);
    const uint8_t has_etcd_options = reader_u8(&reader);
    request_out->has_etcd_options = has_etcd_options != 0;
    request_out->etcd_prefix = reader_slice(&reader);
    bool is_valid = request_out->masked_token.size == JOIN_TOKEN_BYTES &&
                    !request_out->host.is_removed && has_etcd_options <= 1;
    return is_valid && !reader.failed && reader_left(&reader) == 0 ? STATUS_OK : STATUS_CORRUPT;
}

struct slice join_grant_encode(const struct join_grant *grant, struct arena *arena) {
    const struct join_access *access = &grant->access;
    size_t size = host_encoded_size(&grant->host) + grant->controllers.size + grant->hosts.size +
                  access->secret.size + access->authority.size + access->etcd_urls.size +
                  access->etcd_prefix.size + grant->proof.size + OVERHEAD_BYTES_MAX;
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    host_write(&writer, &grant->host);
    writer_u8(&writer, grant->durability);
    writer_u8(&writer, grant->replicas);
    writer_slice(&writer, grant->controllers);
    writer_slice(&writer, grant->hosts);
    writer_slice(&writer, access->secret);
    writer_slice(&writer, access->authority);
    writer_slice(&writer, access->etcd_urls);
    writer_slice(&writer, access->etcd_prefix);
    writer_slice(&writer, grant->proof);
    CHECK(!writer.failed);
    return writer_written(&writer);
}

enum status join_grant_decode(struct slice bytes, struct join_grant *grant_out) {
    struct reader reader = reader_of(bytes);
    host_read(&reader, &grant_out->host);
    grant_out->durability = reader_u8(&reader);
    grant_out->replicas = reader_u8(&reader);
    grant_out->controllers = reader_slice(&reader);
    grant_out->hosts = reader_slice(&reader);
    grant_out->access.secret = reader_slice(&reader);
    grant_out->access.authority = reader_slice(&reader);
    grant_out->access.etcd_urls = reader_slice(&reader);
    grant_out->access.etcd_prefix = reader_slice(&reader);
    grant_out->proof = reader_slice(&reader);
    bool is_valid = grant_out->durability <= DURABILITY_REPLICATED && grant_out->replicas >= 1 &&
                    grant_out->replicas <= REPLICAS_MAX &&
                    grant_out->controllers.size < HOST_CONTROLLERS_BYTES;
    return is_valid && !reader.failed && reader_left(&reader) == 0 ? STATUS_OK : STATUS_CORRUPT;
}
