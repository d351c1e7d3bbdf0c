/* server/process/etcd_options.h: the options --etcd*, which keep the placement in an etcd that the
 * operator runs. The controller, `tessera up` and cluster.conf share them. */
#ifndef SERVER_PROCESS_ETCD_OPTIONS_H
#define SERVER_PROCESS_ETCD_OPTIONS_H

#include "server/etcd/etcd_store.h"
#include "server/process/setting.h"

#define ETCD_PREFIX_DEFAULT "/tessera/default/"

/* An empty text means that the option was not given. */
struct etcd_options {
    char urls[ETCD_URLS_BYTES_MAX];
    char ca_file[256], cert_file[256], key_file[256];
    char prefix[128];
};

enum { ETCD_SETTING_COUNT = 5 };
/* Writes the definitions of the options, in the order of the fields. Each is a SETTING_WORD. */
void etcd_options_settings(struct etcd_options *options,
                           struct setting rows_out[ETCD_SETTING_COUNT]);
/* Checks that the options fit together and that their files can be used, and makes the paths
 * absolute. Returns false after printing a message. */
bool etcd_options_check(struct etcd_options *options);
/* Works like etcd_options_check on options whose URLs the cluster may still supply. */
bool etcd_options_check_partial(struct etcd_options *options);
bool etcd_options_are_given(const struct etcd_options *options);
/* Prepares the options of a new cluster, which gets a prefix of its own unless it has one. Returns
 * false after printing a message. */
bool etcd_options_for_new_cluster(struct etcd_options *options);
/* Applies the options of a command to those of an existing cluster. The URLs and the files may
 * change. Returns false after printing a message. */
bool etcd_options_update(struct etcd_options *kept, struct etcd_options given);
/* Appends a line of an options file for each given option. */
void etcd_options_write(struct etcd_options options, char *text, size_t capacity);
/* Returns the options for etcd_store_open, without a loop and a source. They point into `options`.
 */
struct etcd_store_options etcd_options_for_store(const struct etcd_options *options);

#endif
