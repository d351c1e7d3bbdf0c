/* host_load.c: reads the idle time of the host. /proc/stat has it too, but takes long to produce
 * on a host with many processors. */
#include "io/host_load.h"

#include <stdio.h>

uint32_t host_load_idle_percent(struct host_load *load, const char *uptime_path,
                                uint32_t processor_count) {
    const struct host_load before = *load;
    FILE *file = fopen(uptime_path, "re");
    if (file == NULL) return 100;
    const bool is_read = fscanf(file, "%lf %lf", &load->up_seconds, &load->idle_seconds) == 2;
    fclose(file);
    const double seconds = load->up_seconds - before.up_seconds;
    const double idle_seconds = load->idle_seconds - before.idle_seconds;
    if (!is_read || seconds <= 0 || seconds >= 1 || idle_seconds < 0) return 100;
    return (uint32_t)MIN(100 * idle_seconds / (seconds * processor_count), 100.0);
}
