/* server/driver/disk_files.h: executes a storage node's disk operations (wire/step.h) on the files
 * of a directory. */
#ifndef SERVER_DRIVER_DISK_FILES_H
#define SERVER_DRIVER_DISK_FILES_H

#include "io/disk.h"
#include "wire/step.h"

struct disk_files;
struct json_builder;
struct scheduler;

struct disk_files_options {
    struct loop *loop;
    const char *directory; /* The directory must exist. */
    bool has_redo_log;     /* It is that of a storage node, and not of a stream node. */
    /* The process's liveness page (io/liveness.h), or NULL. The disk threads register there, so
     * that the process counts as dead only when they can no longer write. */
    struct liveness_page *liveness_page;
    /* Holds the file lists of completion events. The caller may reset it between events. */
    struct arena *arena;
    /* Called when an operation has finished. The bytes of `done` are valid only during the call. */
    void (*done)(void *context, const struct disk_done *done);
    void *context;
};

struct disk_files *disk_files_open(const struct disk_files_options *options);
/* Waits for the submitted operations without reporting them, and frees `files`. */
void disk_files_close(struct disk_files *files);
/* Starts an operation. op->bytes must stay valid until its completion is reported (STEP-2). */
void disk_files_submit(struct disk_files *files, const struct disk_op *op);
/* Returns whether a write has completed synchronously inside disk_files_submit and is not reported
 * yet. The `done` callback cannot run inside that function, because the state machine is still
 * handling an event. disk_files_report calls it for one such write. */
bool disk_files_has_report(const struct disk_files *files);
void disk_files_report(struct disk_files *files);
/* Tells the threads whether the node is contended, and how urgent their tasks are now. Call it in
 * each turn of the event loop. `scheduler` may be NULL. */
void disk_files_pace(struct disk_files *files, const struct scheduler *scheduler);
/* Adds the counts and durations of the operations so far to the node's status. */
void disk_files_describe(const struct disk_files *files, struct json_builder *json);

/* These convert between a file's kind and number and its path in the directory. disk_file_parse
 * returns STATUS_NOT_FOUND for any other name. */
void disk_file_name(const struct disk_file *file, char name_out[DISK_NAME_BYTES_MAX]);
MUST_USE enum status disk_file_parse(const char *name, struct disk_file *file_out);

#endif
