/* tool/host/etcd_log.h: copies etcd's log into the text log of this process. */
#ifndef TOOL_HOST_ETCD_LOG_H
#define TOOL_HOST_ETCD_LOG_H

/* Reads the lines that `etcd --logger zap` writes to `fd` until it is closed, and logs each.
 * `directory` is that of the node etcdN, for etcd_files_on_line. */
void etcd_log_relay(int fd, const char *directory);

#endif
