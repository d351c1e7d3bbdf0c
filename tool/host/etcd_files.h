/* tool/host/etcd_files.h: keeps a member of etcd running on a full disk, and after its directory
 * was damaged or restored from an old copy. Each function takes the directory of the node etcdN.
 *
 *   (ETCD-FILES-1) etcd exits if a write fails, and without etcd no table can be dropped. It
 *       allocates its log in advance, but not its database, so that is done here. A reserve pays
 *       for the small files that it writes when it starts again.
 *   (ETCD-FILES-2) etcd crashes at every start with damaged files, or with less data than its
 *       leader knows it to have. The start after such a crash moves the data away (ETCD-MEMBER-6),
 *       and the member is admitted like one that has lost it.
 */
#ifndef TOOL_HOST_ETCD_FILES_H
#define TOOL_HOST_ETCD_FILES_H

#include <stdbool.h>

#define ETCD_DATA_FOLDER "data"
/* The request of `tessera recover --etcd` (ETCD-MEMBER-4). */
#define ETCD_ALONE_FILE "continue-alone"

/* Call this before each start of etcd, and before looking for its data. */
void etcd_files_prepare(const char *directory);
/* Returns whether etcd has crashed since the last call, in a way that its data may have caused. */
bool etcd_files_take_crash(const char *directory);
/* Moves the data aside, in place of any that was moved there before. */
void etcd_files_discard(const char *directory);
/* Call this with each line that etcd logs. */
void etcd_files_on_line(const char *directory, const char *line);

#endif
