/* s3_client.h: signed requests to a service with Amazon S3's API, with timeouts and retries. */
#ifndef TOOL_BACKUP_ARCHIVE_S3_CLIENT_H
#define TOOL_BACKUP_ARCHIVE_S3_CLIENT_H

#include "tool/backup/archive/store.h"

enum { S3_ETAG_BYTES_MAX = 128, S3_SECRET_BYTES_MAX = 256 };

/* Where the bucket is, and who signs the requests (s3_settings.c). */
struct s3_settings {
    const char *scheme, *host; /* The host includes its port. */
    const char *bucket_path;   /* "/BUCKET", or "" if the host's name has the bucket. */
    const char *prefix;        /* Empty, or it ends with '/'. */
    const char *region;
    const char *access_key, *session_token; /* The token may be NULL. */
    char secret_key[S3_SECRET_BYTES_MAX];
};
/* Also sets archive->location. */
MUST_USE enum status s3_settings_load(struct archive *archive,
                                      const struct archive_options *options,
                                      struct s3_settings *settings_out);

/* Sets archive->s3. */
MUST_USE enum status s3_client_open(struct archive *archive, const struct archive_options *options);
void s3_client_close(struct s3_client *client);
struct archive_access s3_client_export(const struct archive *archive, struct arena *arena);
/* Returns the key of a name in the bucket. */
const char *s3_key(const struct archive *archive, const char *name, struct arena *arena);

struct s3_request {
    const char *method;
    const char *name;  /* An object of the store, or NULL for the bucket. */
    const char *query; /* Percent-encoded, sorted, and with a '=' in each member. May be NULL. */
    const char *range, *if_match; /* The values of these headers, or NULL. */
    struct slice body;
    struct buffer *reply; /* Receives the reply's body in place of its contents. May be NULL. */
    bool is_tried_once;   /* The request only tidies up, so it is not worth a wait. */
};
struct s3_reply {
    uint32_t http_status;
    char etag[S3_ETAG_BYTES_MAX];
    uint64_t object_size; /* From Content-Range, or 0. */
};
/* Performs a request, and repeats it after transient failures. Returns the statuses of archive.h,
 * and END if the range begins after the object's end. */
MUST_USE enum status s3_perform(struct archive *archive, const struct s3_request *request,
                                struct s3_reply *reply_out);

enum s3_slashes { S3_SLASHES_KEPT, S3_SLASHES_ENCODED };
const char *s3_percent_encode(const char *text, enum s3_slashes slashes, struct arena *arena);

/* Finds the next element `tag` in *xml_io, and advances *xml_io past it. S3's replies have no
 * attributes below their root and do not nest an element in itself, so this needs no parser. */
bool s3_xml_next(struct slice *xml_io, const char *tag, struct slice *content_out);
/* Returns the text of the first element `tag` with its entities resolved, or "". */
const char *s3_xml_text(struct slice xml, const char *tag, struct arena *arena);

#endif
