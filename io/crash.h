/* io/crash.h: logs a stack trace when the process crashes.
 *
 * The report follows a fatal signal or a failed CHECK. The process still ends by that signal, so
 * its supervisor sees the cause and the kernel may write a core file.
 */
#ifndef IO_CRASH_H
#define IO_CRASH_H

#include <stddef.h>

/* Installs the signal handlers. The main thread calls it once. A signal that a sanitizer already
 * handles is left to the sanitizer. */
void crash_catch_signals(void);

/* Sets the function that says what the calling thread is working on, or removes it with NULL. It
 * runs in the signal handler, so it must not allocate or lock. It writes a sentence of fewer than
 * `size` bytes, which must contain no data of a client. */
void crash_set_describer(void (*describe)(const void *context, char *text_out, size_t size),
                         const void *context);

#endif
