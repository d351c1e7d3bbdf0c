/* server/front/log_files.h: the files of a SQL daemon's slow, general and audit logs. */
#ifndef SERVER_FRONT_LOG_FILES_H
#define SERVER_FRONT_LOG_FILES_H

#include "sql/sql.h"

/* The files are in the subdirectory `logs`. Returns NULL if `data_directory` does not exist. */
struct log_files *log_files_open(const char *data_directory);
/* Waits briefly for the last entries to be written. */
void log_files_close(struct log_files *files);

#endif
