/* log_level.h: the severity of a line in a daemon's log. */
#ifndef BASE_LOG_LEVEL_H
#define BASE_LOG_LEVEL_H

enum log_level {
    LOG_LEVEL_INFO,    /* A normal event, which needs no action. */
    LOG_LEVEL_WARNING, /* The cluster still works, but it may be slower or less redundant. */
    LOG_LEVEL_ERROR,   /* An operation or a command has failed. */
    LOG_LEVEL_FATAL,   /* The process cannot continue, and exits. */
};

#endif
