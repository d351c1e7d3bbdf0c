/* server/front/spill.h: sql/common/spill.h on unlinked files of the data directory. */
#ifndef SERVER_FRONT_SPILL_H
#define SERVER_FRONT_SPILL_H

#include "io/io.h"
#include "sql/sql.h"

/* The directory's name is borrowed. */
struct spill_files *spill_files_open(const char *directory, struct loop *loop);
void spill_files_close(struct spill_files *files);

#endif
