/* test_etcd_files.c: tests which of etcd's last words put its data under suspicion. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <unistd.h>

#include "tool/host/etcd_files.h"

static bool blames_data(const char *line) {
    char directory[] = "/tmp/tessera-etcd-XXXXXX";
    cr_assert_not_null(mkdtemp(directory));
    etcd_files_on_line(directory, line);
    const bool has_crashed = etcd_files_take_crash(directory);
    cr_assert_eq(rmdir(directory), 0);
    return has_crashed;
}

Test(etcd_files, a_crash_blames_the_data) {
    cr_assert(blames_data("panic: tocommit(42) is out of range [lastIndex(7)]"));
    cr_assert(blames_data("unexpected fault address 0x7f0c1c004008"));
    cr_assert(blames_data("{\"level\":\"fatal\",\"error\":\"walpb: crc mismatch\"}"));
}

Test(etcd_files, a_fault_of_the_host_does_not) {
    cr_assert_not(
        blames_data("{\"level\":\"fatal\",\"error\":\"listen tcp 10.0.0.1:7402: bind\"}"));
    cr_assert_not(blames_data("panic: write db: no space left on device"));
    cr_assert_not(blames_data("{\"level\":\"warn\",\"error\":\"panic: from a peer\"}"));
}
