/* io/io.h: the umbrella header for Tessera's interface to the operating system.
 *
 * These functions report failures as enum status. Those that end the process instead, such as a
 * failed write or sync (D3), say so. A daemon has one event loop. Disk I/O, workers and the
 * configuration store have their own threads, and return results to the loop through a mailbox.
 */
#ifndef IO_IO_H
#define IO_IO_H

#include "io/append_log.h"
#include "io/certificate.h"
#include "io/cgroup.h"
#include "io/channel.h"
#include "io/config_store.h"
#include "io/crash.h"
#include "io/disk.h"
#include "io/distrust.h"
#include "io/entropy.h"
#include "io/file.h"
#include "io/http_client.h"
#include "io/liveness.h"
#include "io/log.h"
#include "io/log_file.h"
#include "io/log_writer.h"
#include "io/loop.h"
#include "io/mailbox.h"
#include "io/memory.h"
#include "io/ownership.h"
#include "io/parallel.h"
#include "io/pinned_keys.h"
#include "io/reserve.h"
#include "io/rsa.h"
#include "io/service.h"
#include "io/socket.h"
#include "io/timer.h"
#include "io/tls.h"
#include "io/topology.h"
#include "io/worker.h"

#endif
