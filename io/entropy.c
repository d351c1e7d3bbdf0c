/* entropy.c: reads random bytes with getrandom(2). The state machines get their randomness as an
 * argument instead, so that the simulator can control it. */
#include "io/entropy.h"

#include <sys/random.h>

#include "io/file.h"

void entropy_fill(void *memory, size_t size) {
    uint8_t *at = memory;
    while (size > 0) {
        ssize_t got = getrandom(at, size, 0);
        if (got <= 0) die_errno("cannot get random bytes from the kernel");
        at += got;
        size -= (size_t)got;
    }
}

uint64_t entropy_u64(void) {
    uint64_t value;
    entropy_fill(&value, sizeof value);
    return value;
}
