/* libotpd connects a game to an otpd server. The manual is docs/games/native.md in github.com/otpd/otpd.
 *
 * The game and the library exchange messages through two bounded queues. Only otpd_drain waits. No function calls the
 * game back or keeps a pointer. Any thread may call any function. A child of fork has no handles, and can open none. */
#ifndef OTPD_H
#define OTPD_H

#include <stdint.h>

#ifndef OTPD_API
#define OTPD_API
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* The version of this header. A later library keeps everything that an earlier header promises. */
#define OTPD_ABI 1

/* A handle is above 0, and is never used twice. */
typedef int32_t otpd;

/* The states of a handle, in the order in which it has them. */
enum { OTPD_CONNECTING = 0, OTPD_OPEN = 1, OTPD_CLOSED = 2 };

/* A function that fails returns one of these, and has changed nothing. */
enum {
    OTPD_ERR_HANDLE = -1,   /* the handle was never opened, or otpd_close has released it */
    OTPD_ERR_ARGUMENT = -2, /* a pointer is null, or a size is out of range */
    OTPD_ERR_FULL = -3,     /* there is no room or memory for the message or the handle: try again later */
    OTPD_ERR_CLOSED = -4    /* the connection has ended: otpd_info says why */
};

/* Returns the OTPD_ABI of the library. */
OTPD_API int32_t otpd_abi(void);

/* Starts to connect, and returns a handle. options is a JSON object, such as {"address":"play.example.com:7198"}.
 * If an option is wrong, the handle becomes OTPD_CLOSED, and otpd_info names the mistake. */
OTPD_API otpd otpd_open(const char *options);

/* Returns the state. It is OTPD_CLOSED only after the game has received the last message. */
OTPD_API int32_t otpd_state(otpd handle);

/* Queues a copy of one message of 1 byte to 16 MiB, also while connecting, and returns 0. */
OTPD_API int32_t otpd_send(otpd handle, const void *message, int32_t length);

/* Returns the length of the next message, or 0 if there is none. If that is less than size, the message is moved to
 * buffer, with a zero byte after it. Otherwise it stays in the queue: call again with a larger buffer. */
OTPD_API int32_t otpd_receive(otpd handle, void *buffer, int32_t size);

/* Describes the connection as a JSON object, such as {"carrier":"quic"} or {"reason":155,"error":"..."}.
 * The result, buffer and size are as for otpd_receive. */
OTPD_API int32_t otpd_info(otpd handle, char *buffer, int32_t size);

/* Releases the handle, and returns 0. The library sends what is queued, and then closes the connection.
 * A handle that is still connecting gives up instead. */
OTPD_API int32_t otpd_close(otpd handle);

/* Waits until the released handles have sent their last messages, and returns how many have not done so in time.
 * Call it before the process exits. Except on Windows, exit also waits for them, for up to a second. */
OTPD_API int32_t otpd_drain(int32_t milliseconds);

#ifdef __cplusplus
}
#endif

#endif
