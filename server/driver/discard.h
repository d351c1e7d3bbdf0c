/* server/driver/discard.h: sets a storage node's stale or damaged files aside, so that the node
 * starts empty and copies its shards from other replicas. All functions end the process with a
 * message if they fail. */
#ifndef SERVER_DRIVER_DISCARD_H
#define SERVER_DRIVER_DISCARD_H

/* Durably notes in `directory` that its data files are to be discarded. */
void discard_request(const char *directory);
/* Likewise, but the files are to be deleted instead of set aside. */
void discard_request_erasure(const char *directory);
/* Carries out such a request, if there is one. Call it before any of the files is opened. */
void discard_if_requested(const char *directory);

#endif
