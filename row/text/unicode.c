/* unicode.c: ICU's character properties, limited to one version of Unicode.
 *
 * Unicode's stability policy keeps the case pairs of existing characters. An old character can only
 * gain a partner that is new, so both characters of a pair are checked.
 */
#include "row/text/unicode.h"

#include <unicode/uchar.h>

#include "base/check.h"
#include "base/utf8.h"

static_assert(U_ICU_VERSION_MAJOR_NUM >= 72, "ICU 72 is the first to know Unicode 15.0");

static bool is_too_new(uint32_t code_point, int version) {
    UVersionInfo age;
    u_charAge((UChar32)code_point, age);
    return age[0] * 100 + age[1] > version;
}

static uint32_t case_partner(uint32_t code_point, uint32_t partner, int version) {
    if (partner == code_point || is_too_new(code_point, version) || is_too_new(partner, version))
        return code_point;
    return partner;
}

uint32_t unicode_upper(uint32_t code_point, int version) {
    return case_partner(code_point, (uint32_t)u_toupper((UChar32)code_point), version);
}

uint32_t unicode_lower(uint32_t code_point, int version) {
    return case_partner(code_point, (uint32_t)u_tolower((UChar32)code_point), version);
}

bool unicode_is_alphanumeric(uint32_t code_point) {
    const uint32_t kinds = U_GC_L_MASK | U_GC_M_MASK | U_GC_N_MASK;
    return (U_GET_GC_MASK((UChar32)code_point) & kinds) != 0 &&
           !is_too_new(code_point, UNICODE_VERSION);
}

bool unicode_equal_nocase(struct slice a, struct slice b) {
    if (a.size != b.size) return false;
    for (size_t at = 0, size; at < a.size; at += size) {
        uint32_t left, right;
        size = utf8_decode(a.data + at, a.data + a.size, &left);
        if (size == 0) return slice_equal_nocase(a, b);
        if (utf8_decode(b.data + at, b.data + b.size, &right) != size) return false;
        if (left == right) continue;
        /* The first test spares most pairs the slow look at their ages. */
        if (u_tolower((UChar32)left) != u_tolower((UChar32)right) ||
            unicode_lower(left, UNICODE_VERSION) != unicode_lower(right, UNICODE_VERSION))
            return false;
    }
    return true;
}
