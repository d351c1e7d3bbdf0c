/* entropy.c: draws random bytes from OpenSSL's generator. The state machines get their randomness
 * as an option instead, so that the simulator can control it.
 *
 * A call of OpenSSL costs about as much as a kilobyte of its output, and RAND() needs one word for
 * each row. Each thread therefore draws words in batches.
 */
#include "io/entropy.h"

#include <openssl/rand.h>
#include <pthread.h>

#include "io/log.h"

enum { BATCH_WORDS = 256 };

static _Thread_local struct {
    uint64_t words[BATCH_WORDS];
    uint32_t count;
} batch;

void entropy_fill(void *memory, size_t size) {
    if (RAND_bytes_ex(NULL, memory, size, 0) != 1) die("cannot get random bytes from OpenSSL");
}

/* A child would otherwise draw the same words as its parent. OpenSSL reseeds itself there. */
static void batch_discard(void) { batch.count = 0; }

static void batch_watch_forks(void) {
    if (pthread_atfork(NULL, NULL, batch_discard) != 0) die_no_memory("a fork handler");
}

uint64_t entropy_u64(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (batch.count == 0) {
        pthread_once(&once, batch_watch_forks);
        entropy_fill(batch.words, sizeof batch.words);
        batch.count = BATCH_WORDS;
    }
    const uint64_t word = batch.words[--batch.count];
    batch.words[batch.count] = 0; /* The word may become part of a secret. */
    return word;
}
