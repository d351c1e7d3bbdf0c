/* terminal.c: single keys and the alternate screen, with termios and the sequences of xterm. */
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "io/log.h"
#include "tool/status/top/top.h"

/* These switch the screen, the cursor and the wrapping of long lines. */
#define ENTER "\033[?1049h\033[?25l\033[?7l"
#define LEAVE "\033[?7h\033[?25h\033[?1049l"

enum { WIDTH_DEFAULT = 80, HEIGHT_DEFAULT = 24 };

/* The handler of a signal needs it, because the process may be waiting for a statement. */
static struct termios original;

void top_terminal_close(void) {
    (void)!write(STDOUT_FILENO, LEAVE, sizeof LEAVE - 1);
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &original);
}

static void on_end_signal(int number) {
    top_terminal_close();
    _exit(number == SIGINT ? 0 : 128 + number);
}

static void on_resize_signal(int number) { (void)number; }

void top_terminal_open(void) {
    static const int end_signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    if (tcgetattr(STDIN_FILENO, &original) != 0) die_errno("cannot use the terminal");
    struct termios raw = original;
    raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    raw.c_cc[VMIN] = 1;
    raw.c_cc[VTIME] = 0;
    raw.c_cc[VSUSP] = _POSIX_VDISABLE; /* The shell would get the terminal in this state. */
    for (size_t i = 0; i < ARRAY_COUNT(end_signals); i++)
        (void)signal(end_signals[i], on_end_signal);
    /* The signal is blocked except in top_terminal_key, so that it interrupts no statement. */
    sigset_t resize;
    sigemptyset(&resize);
    sigaddset(&resize, SIGWINCH);
    (void)sigprocmask(SIG_BLOCK, &resize, NULL);
    (void)signal(SIGWINCH, on_resize_signal);
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &raw);
    (void)!write(STDOUT_FILENO, ENTER, sizeof ENTER - 1);
}

struct top_size top_terminal_size(void) {
    struct winsize size = {0};
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 || size.ws_row == 0)
        return (struct top_size){WIDTH_DEFAULT, HEIGHT_DEFAULT};
    return (struct top_size){size.ws_col, size.ws_row};
}

int top_terminal_key(uint64_t timeout_us) {
    const struct timespec timeout = {(time_t)(timeout_us / 1000000),
                                     (long)(timeout_us % 1000000 * 1000)};
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    sigset_t none;
    uint8_t key;
    sigemptyset(&none);
    if (ppoll(&input, 1, &timeout, &none) <= 0) return TOP_KEY_NONE;
    return read(STDIN_FILENO, &key, 1) == 1 ? key : TOP_KEY_END;
}
