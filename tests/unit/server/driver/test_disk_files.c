/* test_disk_files.c: tests for formatting and parsing the names of redo log and checkpoint files.
 */
#include <criterion/criterion.h>

#include "server/driver/disk_files.h"

Test(disk_files, a_name_is_read_back) {
    static const struct disk_file files[] = {
        {DISK_LOG, 1}, {DISK_SORTED, 7}, {DISK_CHECKPOINT, UINT64_MAX}, {DISK_CHECKPOINT, 0}};
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        char name[DISK_NAME_BYTES_MAX];
        struct disk_file file;
        disk_file_name(&files[i], name);
        cr_assert_eq(disk_file_parse(name, &file), STATUS_OK);
        cr_expect_eq(file.kind, files[i].kind);
        cr_expect_eq(file.number, files[i].number);
    }
}

Test(disk_files, unrelated_file_names_are_not_recognized) {
    static const char *const names[] = {"pid",
                                        "log",
                                        "redo/0-1.redo",
                                        "redo/0-00000000000000000001.redo.new",
                                        "redo/00-00000000000000000001.redo",
                                        "redo/-00000000000000000001.redo",
                                        "has-redo",
                                        "checkpoint-1-00000000000000000000",
                                        "meta.sqlite"};
    struct disk_file file;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        cr_expect_eq(disk_file_parse(names[i], &file), STATUS_NOT_FOUND, "%s", names[i]);
}
