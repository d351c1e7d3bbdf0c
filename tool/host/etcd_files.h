/* tool/host/etcd_files.h: keeps a member of etcd running on a full disk, and after its directory
 * was restored from an old copy. Each function takes the directory of the node etcdN.
 *
 *   (ETCD-FILES-1) etcd exits if a write fails, and without etcd no table can be dropped. It
 *       allocates its log in advance, but not its database, so that is done here. A reserve pays
 *       for the small files that it writes when it starts again.
 *   (ETCD-FILES-2) etcd exits at every start with less data than its leader knows it to have. The
 *       next start moves such data away, and the member is admitted like one that has lost it.
 */
#ifndef TOOL_HOST_ETCD_FILES_H
#define TOOL_HOST_ETCD_FILES_H

#define ETCD_DATA_FOLDER "data"
/* The request of `tessera recover --etcd` (ETCD-MEMBER-4). */
#define ETCD_ALONE_FILE "continue-alone"

/* Call this before each start of etcd, and before looking for its data. */
void etcd_files_prepare(const char *directory);
/* Call this with each line that etcd logs. */
void etcd_files_on_line(const char *directory, const char *line);

#endif
