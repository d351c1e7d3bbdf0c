#include <criterion/criterion.h>
#include <stdio.h>

#include "base/codec/digest.h"

static const char *hex(const uint8_t *bytes, size_t size) {
    static char text[129];
    for (size_t i = 0; i < size; i++) snprintf(text + 2 * i, 3, "%02x", bytes[i]);
    return text;
}

Test(digest, test_vectors_match_however_the_input_is_split) {
    struct slice parts[] = {SLICE_LITERAL("a"), SLICE_EMPTY, SLICE_LITERAL("bc")};
    uint8_t out[64];
    digest_md5(parts, 3, out);
    cr_assert_str_eq(hex(out, DIGEST_MD5_BYTES), "900150983cd24fb0d6963f7d28e17f72");
    digest_sha1(parts, 3, out);
    cr_assert_str_eq(hex(out, DIGEST_SHA1_BYTES), "a9993e364706816aba3e25717850c26c9cd0d89d");
    digest_sha224(parts, 3, out);
    cr_assert_str_eq(hex(out, DIGEST_SHA224_BYTES),
                     "23097d223405d8228642a477bda255b32aadbce4bda0b3f7e36c9da7");
    digest_sha256(parts, 3, out);
    cr_assert_str_eq(hex(out, DIGEST_SHA256_BYTES),
                     "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    digest_sha384(parts, 3, out);
    cr_assert_str_eq(hex(out, DIGEST_SHA384_BYTES),
                     "cb00753f45a35e8bb5a03d699ac65007272c32ab0eded1631a8b605a43ff5bed"
                     "8086072ba1e7cc2358baeca134c825a7");
    digest_sha512(parts, 3, out);
    cr_assert_str_eq(hex(out, DIGEST_SHA512_BYTES),
                     "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a"
                     "2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f");
}

/* The test vectors are cases 2 and 6 of RFC 4231. */
Test(digest, hmac_takes_short_and_long_keys) {
    uint8_t out[DIGEST_SHA256_BYTES], key[131];
    digest_hmac_sha256(SLICE_LITERAL("Jefe"), SLICE_LITERAL("what do ya want for nothing?"), out);
    cr_assert_str_eq(hex(out, sizeof(out)),
                     "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
    memset(key, 0xaa, sizeof(key));
    digest_hmac_sha256(slice_of(key, sizeof(key)),
                       SLICE_LITERAL("Test Using Larger Than Block-Size Key - Hash Key First"),
                       out);
    cr_assert_str_eq(hex(out, sizeof(out)),
                     "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54");
}

Test(digest, secrets_are_compared_whole) {
    cr_assert(digest_equal(SLICE_LITERAL("secret"), SLICE_LITERAL("secret")));
    cr_assert(!digest_equal(SLICE_LITERAL("secret"), SLICE_LITERAL("secreT")));
    cr_assert(!digest_equal(SLICE_LITERAL("secret"), SLICE_LITERAL("secre")));
    cr_assert(digest_equal(SLICE_EMPTY, SLICE_EMPTY));
}
