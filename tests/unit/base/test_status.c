#include <criterion/criterion.h>

#include "base/status.h"

Test(status, even_an_unknown_status_has_a_name) {
    cr_assert_str_eq(status_name(STATUS_OK), "OK");
    cr_assert_str_eq(status_name(STATUS_END), "END");
    cr_assert_str_eq(status_name((enum status)9999), "UNKNOWN");
    cr_assert_not_null(status_text((enum status) - 1));
}

Test(status, released_status_numbers_do_not_change) {
    cr_assert_eq(STATUS_CORRUPT, 1);
    cr_assert_eq(STATUS_DEADLOCK, 11);
    cr_assert_eq(STATUS_UNSUPPORTED, 22);
}
