/* test_host_load.c: tests the idle share of a host, on files like /proc/uptime. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/host_load.h"

static uint32_t measure(struct host_load *load, const char *text) {
    char path[] = "/tmp/tessera-uptime-XXXXXX";
    const int fd = mkstemp(path);
    cr_assert_geq(dprintf(fd, "%s", text), 0);
    close(fd);
    const uint32_t percent = host_load_idle_percent(load, path, 4);
    unlink(path);
    return percent;
}

Test(host_load, the_share_covers_the_time_since_the_last_call) {
    struct host_load load = {0};
    cr_assert_eq(measure(&load, "5000.00 900.00\n"), 100, "the time since the boot is too long");
    cr_assert_eq(measure(&load, "5000.50 900.50\n"), 25);
    cr_assert_eq(measure(&load, "5000.75 900.50\n"), 0);
    cr_assert_eq(measure(&load, "5001.00 909.00\n"), 100);
}

Test(host_load, a_host_counts_as_idle_if_nothing_is_known) {
    struct host_load load = {5000, 900};
    cr_assert_eq(host_load_idle_percent(&load, "/nonexistent/uptime", 4), 100);
    cr_assert_eq(measure(&load, ""), 100);
    cr_assert_eq(measure(&load, "5000.25 800.00\n"), 100, "the idle time has gone back");
}
