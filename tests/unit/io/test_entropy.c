/* test_entropy.c: tests the batches in which secure random words are drawn. */
#include <criterion/criterion.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/entropy.h"

Test(entropy, no_word_repeats_across_batches) {
    uint64_t words[1000];
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        size_t equal_count = 0;
        words[i] = entropy_u64();
        for (size_t k = 0; k < i; k++) equal_count += words[k] == words[i];
        cr_assert_eq(equal_count, 0);
    }
}

Test(entropy, a_child_draws_other_words_than_its_parent) {
    int ends[2];
    uint64_t of_child = entropy_u64();
    cr_assert_eq(pipe(ends), 0);
    const int pid = fork();
    const uint64_t word = entropy_u64();
    if (pid == 0) _exit(write(ends[1], &word, sizeof word) != sizeof word);
    cr_assert_eq(read(ends[0], &of_child, sizeof of_child), sizeof of_child);
    cr_assert_eq(waitpid(pid, NULL, 0), pid);
    cr_assert_neq(of_child, word);
}
