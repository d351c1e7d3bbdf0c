/* uploader.h: the steps with which an archiver extends and trims the uploaded binlog (B3).
 *
 * They read no clock, and reach the cluster only through struct binlog_feed, so the simulator runs
 * them too (sim/workload/archivers.h). They keep no state outside the store.
 */
#ifndef TOOL_BACKUP_ARCHIVE_UPLOADER_H
#define TOOL_BACKUP_ARCHIVE_UPLOADER_H

#include "tool/backup/archive/retention.h"

/* A dump of the cluster's binlog. */
struct binlog_feed {
    /* Begins after the last transaction of `head`. Returns NOT_FOUND if the next one is purged. */
    enum status (*open)(struct binlog_feed *feed, const struct stream_head *head);
    /* Returns the next event, which is valid until the next call, or END. */
    enum status (*next)(struct binlog_feed *feed, struct slice *event_out);
};

/* The stream had `count` transactions at some time after seen_us, by the cluster's clock. */
struct stream_end {
    const char *stream;
    uint64_t count, seen_us;
};

enum upload_outcome {
    UPLOAD_CONTINUED,
    UPLOAD_BEGUN,        /* The store had nothing of the stream. It begins after `end`. */
    UPLOAD_RESTARTED,    /* The same, because transactions were purged before their upload. */
    UPLOAD_FEED_FAILED,  /* The whole transactions before the failure are uploaded. */
    UPLOAD_STORE_FAILED, /* archive_error has the cause. */
};

/* Like stream_head_get, but a head that is missing or damaged gives OK and a `first` of 0. */
MUST_USE enum status uploader_read_head(struct archive *archive, const char *stream,
                                        struct stream_head *head_out);
/* Uploads the transactions after *head_io, but only some hundred MiB, and stores the new head. */
enum upload_outcome uploader_advance(struct archive *archive, struct binlog_feed *feed,
                                     const struct stream_end *end, struct stream_head *head_io);
/* Removes the transactions that the backup `base` contains (ARCHIVE-RETENTION-2). */
MUST_USE enum status uploader_trim(struct archive *archive, const struct known_backup *base,
                                   struct stream_head *head_io);

#endif
