/* base/sanitize.h: annotations that tell the sanitizers about our own allocators and stacks.
 *
 * In a build without the sanitizer, each function is empty and inline, so its callers need no #if.
 * `sanitize_address` and `sanitize_thread` say which sanitizer the build has.
 */
#ifndef BASE_SANITIZE_H
#define BASE_SANITIZE_H

#include <stdbool.h>
#include <stddef.h>

#if defined(__SANITIZE_ADDRESS__)
#define SANITIZE_ADDRESS_BUILD 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SANITIZE_ADDRESS_BUILD 1
#endif
#endif

#if defined(__SANITIZE_THREAD__)
#define SANITIZE_THREAD_BUILD 1
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define SANITIZE_THREAD_BUILD 1
#endif
#endif

#define SANITIZE_INLINE static inline __attribute__((always_inline))

#ifdef SANITIZE_ADDRESS_BUILD
#define SANITIZE_STACK_FACTOR 4 /* Stacks must be larger, because red zones enlarge each frame. */
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>

static const bool sanitize_address = true;

/* Makes AddressSanitizer report any access to these bytes, until sanitize_unpoison is called for
 * them. */
static inline void sanitize_poison(const volatile void *memory, size_t size) {
    __asan_poison_memory_region(memory, size);
}
static inline void sanitize_unpoison(const volatile void *memory, size_t size) {
    __asan_unpoison_memory_region(memory, size);
}
/* These enclose a stack switch: call the first on the old stack, and the second on the new one. A
 * NULL fake_stack_out says that the old stack will never run again. Pass to the second function the
 * value that the first saved when this stack was last left. */
SANITIZE_INLINE void sanitize_stack_start(void **fake_stack_out, const void *low, size_t size) {
    __sanitizer_start_switch_fiber(fake_stack_out, low, size);
}
SANITIZE_INLINE void sanitize_stack_finish(void *fake_stack, const void **low_out,
                                           size_t *size_out) {
    __sanitizer_finish_switch_fiber(fake_stack, low_out, size_out);
}
#else
#define SANITIZE_STACK_FACTOR 1

static const bool sanitize_address = false;

static inline void sanitize_poison(const volatile void *memory, size_t size) {
    (void)memory;
    (void)size;
}
static inline void sanitize_unpoison(const volatile void *memory, size_t size) {
    (void)memory;
    (void)size;
}
SANITIZE_INLINE void sanitize_stack_start(void **fake_stack_out, const void *low, size_t size) {
    (void)fake_stack_out;
    (void)low;
    (void)size;
}
SANITIZE_INLINE void sanitize_stack_finish(void *fake_stack, const void **low_out,
                                           size_t *size_out) {
    (void)fake_stack;
    (void)low_out;
    (void)size_out;
}
#endif

#ifdef SANITIZE_THREAD_BUILD
#include <sanitizer/tsan_interface.h>

static const bool sanitize_thread = true;

/* ThreadSanitizer has one handle for each stack, and must be told the handle of the next stack
 * before a switch. In other builds the handles are NULL. */
static inline void *sanitize_fiber_current(void) { return __tsan_get_current_fiber(); }
static inline void *sanitize_fiber_create(void) { return __tsan_create_fiber(0); }
static inline void sanitize_fiber_destroy(void *handle) { __tsan_destroy_fiber(handle); }
SANITIZE_INLINE void sanitize_fiber_switch(void *handle) { __tsan_switch_to_fiber(handle, 0); }
#else
static const bool sanitize_thread = false;

static inline void *sanitize_fiber_current(void) { return NULL; }
static inline void *sanitize_fiber_create(void) { return NULL; }
static inline void sanitize_fiber_destroy(void *handle) { (void)handle; }
SANITIZE_INLINE void sanitize_fiber_switch(void *handle) { (void)handle; }
#endif

#endif
