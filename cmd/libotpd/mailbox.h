/* The side of the mailbox that Go uses. None of this is exported from the library. */
#ifndef OTPD_MAILBOX_H
#define OTPD_MAILBOX_H

#include <stdbool.h>
#include <stdlib.h>

#ifdef _WIN32
#define OTPD_API __declspec(dllexport)
#else
#define OTPD_API __attribute__((visibility("default")))
#endif

#include "otpd.h"

enum {
    MAILBOX_HANDLES = 1024,      /* including released ones that have not finished */
    MAILBOX_MESSAGE = 16 << 20,  /* bytes in a message from the game */
    MAILBOX_FROM_GAME = 4 << 20, /* bytes in a queue, unless it has only one message */
    MAILBOX_TO_GAME = 1 << 20,
    MAILBOX_INFO = 8 << 10,   /* bytes in the result of otpd_info, with its zero byte */
    MAILBOX_EXIT_WAIT = 1000, /* milliseconds for which goodbyes may delay the end of the process */
    MAILBOX_NO_MEMORY = -100
};

/* The bytes of a message follow this header, in the same allocation. */
typedef struct mailbox_message {
    struct mailbox_message *next;
    int32_t length;
} mailbox_message;

typedef struct {
    otpd handle;
    bool opened; /* this is the first event of the handle */
    bool released;
} mailbox_event;

/* Waits until the game has opened or released a handle, sent a message, or made room for one. */
mailbox_event mailbox_wait(void);

/* Returns the game's next message, which the caller frees, or NULL. The first one has the options. */
mailbox_message *mailbox_take(otpd handle);

/* Queues a message for the game. Returns 0, MAILBOX_NO_MEMORY, or OTPD_ERR_FULL, which an event will follow. */
int32_t mailbox_put(otpd handle, const void *bytes, int32_t length);

/* Sets the info, and advances the state. After OTPD_CLOSED, the functions above ignore the handle. */
void mailbox_describe(otpd handle, int32_t state, const void *info, int32_t length);

#endif
