/* server/front/spill.h: implements spill files (base/spill_files.h) as unnamed files in the data
 * directory. */
#ifndef SERVER_FRONT_SPILL_H
#define SERVER_FRONT_SPILL_H

#include "sql/sql.h"

struct loop;
struct tasks;

/* Creates the provider of spill files. The string `directory` must outlive it. Only the fibers of
 * `tasks` may read and append. They wait for the disk, and get CANCELLED if that is interrupted. */
struct spill_files *spill_files_open(const char *directory, struct loop *loop,
                                     const struct tasks *tasks);
void spill_files_close(struct spill_files *files);

#endif
