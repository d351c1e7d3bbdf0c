/* server/process/directory_key.h: the key of a daemon's data files, which a master key wraps.
 *
 * A function that returns false has logged the file and the remedy, and has changed no data.
 */
#ifndef SERVER_PROCESS_DIRECTORY_KEY_H
#define SERVER_PROCESS_DIRECTORY_KEY_H

#include "io/data_file.h"
#include "io/master_key.h"

/* Works like master_keys_read, for the functions below. */
bool directory_key_read_masters(const char *source, struct master_keys *masters_out);
bool directory_key_exists(const char *directory);
/* Returns whether a daemon may run in the directory. `masters` is NULL without encryption. */
bool directory_key_check(const char *directory, const struct master_keys *masters);
/* Gets the directory's key. A directory without data first gets one. */
bool directory_key_obtain(const char *directory, const struct master_keys *masters,
                          uint8_t key_out[DATA_KEY_BYTES]);
/* Passes that key to io/data_file.h. */
bool directory_key_install(const char *directory, const struct master_keys *masters);
/* Wraps the key with the current master key, atomically. The daemon may be running. Sets
 * *has_changed_io if the key had another one. */
bool directory_key_rewrap(const char *directory, const struct master_keys *masters,
                          bool *has_changed_io);
/* Copies the key, if there is one, to a directory into which data files have moved. */
bool directory_key_copy(const char *from, const char *to);

/* Hosts compare their master keys by fingerprints. The first function writes that of the current
 * key. The second tests whether any key has the fingerprint `text`, and `source` may be NULL. */
enum { KEY_FINGERPRINT_TEXT_BYTES = 17 };
bool directory_key_fingerprint(const char *source, char text_out[KEY_FINGERPRINT_TEXT_BYTES]);
bool directory_key_has_fingerprint(const char *source, const char *text);

#endif
