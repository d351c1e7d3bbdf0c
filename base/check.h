/* base/check.h: assertions, and a few general macros.
 *
 * CHECK states one fact about the program and has no side effects. It stays active in release
 * builds, because a database that continues after a broken invariant can lose data. An expected
 * outcome is an `enum status` (base/status.h) instead. Input from clients, peers or disks must be
 * validated before it can reach a CHECK.
 */
#ifndef BASE_CHECK_H
#define BASE_CHECK_H

#include <assert.h> /* static_assert */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Prints the failed condition and its source location to stderr, and aborts. */
_Noreturn void check_failed(const char *fact, const char *file, int line);

#define CHECK(fact)                                                                                \
    (__builtin_expect(!!(fact), 1) ? (void)0 : check_failed(#fact, __FILE__, __LINE__))
#define UNREACHABLE() check_failed("unreachable", __FILE__, __LINE__)

/* Marks a function whose result must not be ignored. Every function that returns `enum status` has
 * it. */
#define MUST_USE __attribute__((warn_unused_result))
/* Lets the compiler check the format of a printf-like function. The parameter numbers count from 1.
 */
#define PRINTF_LIKE(format_at, args_at) __attribute__((format(printf, format_at, args_at)))
/* Inlines all calls in a function, and the calls in those. At link time that would pull in much of
 * the program and exhaust the compiler's memory. With a sanitizer it only slows the compiler. */
#if defined(INLINES_ACROSS_FILES) || defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define FLATTEN
#else
#define FLATTEN __attribute__((flatten))
#endif

#define ARRAY_COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define CONTAINER_OF(pointer, type, member)                                                        \
    ((type *)(void *)((char *)(pointer)-offsetof(type, member)))
#define MIN(a, b) ((a) < (b) ? (a) : (b))
#define MAX(a, b) ((a) > (b) ? (a) : (b))

#endif
