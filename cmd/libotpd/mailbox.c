/* The functions of otpd.h. They only move bytes, so that no thread of the game ever runs Go. Messages are copied
 * outside of the lock, where a large one delays nobody else. */
#include "mailbox.h"

#include <string.h>

#include "system.h"

typedef struct {
    mailbox_message *first, *last;
    size_t size; /* in bytes, with the headers */
} queue;

/* A box lives until the game has released it and Go has closed it. */
typedef struct box {
    struct box *next;
    otpd handle;
    int32_t state;
    bool released;
    bool changed;    /* an event is due */
    bool announced;  /* Go has had an event */
    bool wants_room; /* Go waits for room in to_game */
    queue from_game, to_game;
    char info[MAILBOX_INFO];
} box;

/* Guarded by the lock. */
static box *boxes;
static int32_t box_count;
static otpd last_handle;
static bool forked;

static mailbox_message *new_message(const void *bytes, int32_t length) {
    mailbox_message *m = malloc(sizeof *m + (size_t)length);
    if (m) {
        *m = (mailbox_message){.length = length};
        memcpy(m + 1, bytes, (size_t)length);
    }
    return m;
}

static size_t size_of(const mailbox_message *m) { return sizeof *m + (size_t)m->length; }

/* Returns 0 if the queue has taken the message over, or OTPD_ERR_FULL. */
static int32_t push(queue *q, mailbox_message *m, size_t limit) {
    if (!q->first) {
        q->first = m;
    } else if (q->size + size_of(m) <= limit) {
        q->last->next = m;
    } else {
        return OTPD_ERR_FULL;
    }

    q->last = m;
    q->size += size_of(m);
    return 0;
}

static mailbox_message *pop(queue *q) {
    mailbox_message *m = q->first;
    if (m) {
        q->first = m->next;
        q->size -= size_of(m);
    }
    return m;
}

static void clear(queue *q) {
    while (q->first) {
        free(pop(q));
    }
}

/* Returns the pointer to a handle's box, or the null pointer at the end of the list. */
static box **find(otpd handle) {
    box **at = &boxes;
    while (*at && (*at)->handle != handle) {
        at = &(*at)->next;
    }
    return at;
}

static box *find_for_game(otpd handle) {
    box *b = *find(handle);
    return b && !b->released ? b : NULL;
}

static box *find_for_go(otpd handle) {
    box *b = *find(handle);
    return b && b->state != OTPD_CLOSED ? b : NULL;
}

static void notify_go(box *b) {
    b->changed = true;
    signal_change();
}

static void free_if_finished(box *b) {
    if (b->released && b->state == OTPD_CLOSED) {
        *find(b->handle) = b->next;
        box_count--;
        clear(&b->from_game);
        clear(&b->to_game);
        free(b);
    }
}

static bool is_buffer(const void *buffer, int32_t size) { return size == 0 || (size > 0 && buffer); }

int32_t otpd_abi(void) { return OTPD_ABI; }

otpd otpd_open(const char *options) {
    if (!options || strlen(options) > MAILBOX_MESSAGE) {
        return OTPD_ERR_ARGUMENT;
    }
    mailbox_message *m = new_message(options, (int32_t)strlen(options));
    box *b = malloc(sizeof *b);

    lock();
    if (forked || !m || !b || box_count == MAILBOX_HANDLES || last_handle == INT32_MAX) {
        int32_t error = forked ? OTPD_ERR_CLOSED : OTPD_ERR_FULL;
        unlock();
        free(m);
        free(b);
        return error;
    }

    otpd handle = ++last_handle;
    *b = (box){.next = boxes, .handle = handle, .from_game = {m, m, size_of(m)}, .info = "{}"};
    boxes = b;
    box_count++;
    notify_go(b);
    unlock();
    return handle;
}

int32_t otpd_state(otpd handle) {
    lock();
    const box *b = find_for_game(handle);
    int32_t state = OTPD_ERR_HANDLE;
    if (b) {
        state = b->state == OTPD_CLOSED && b->to_game.first ? OTPD_OPEN : b->state;
    }
    unlock();
    return state;
}

int32_t otpd_send(otpd handle, const void *message, int32_t length) {
    if (!message || length <= 0 || length > MAILBOX_MESSAGE) {
        return OTPD_ERR_ARGUMENT;
    }
    mailbox_message *m = new_message(message, length);
    if (!m) {
        return OTPD_ERR_FULL;
    }

    lock();
    box *b = find_for_game(handle);
    int32_t result = OTPD_ERR_HANDLE;
    if (b) {
        result = b->state == OTPD_CLOSED ? OTPD_ERR_CLOSED : push(&b->from_game, m, MAILBOX_FROM_GAME);
    }
    if (result == 0 && b->from_game.first == m) { /* Go waits only for an empty queue */
        notify_go(b);
    }
    unlock();

    if (result != 0) {
        free(m);
    }
    return result;
}

int32_t otpd_receive(otpd handle, void *buffer, int32_t size) {
    if (!is_buffer(buffer, size)) {
        return OTPD_ERR_ARGUMENT;
    }

    lock();
    box *b = find_for_game(handle);
    int32_t length = OTPD_ERR_HANDLE;
    if (b) {
        length = b->to_game.first ? b->to_game.first->length : 0;
    }
    if (length <= 0 || length >= size) {
        unlock();
        return length;
    }

    mailbox_message *m = pop(&b->to_game);
    if (b->wants_room) {
        b->wants_room = false;
        notify_go(b);
    }
    unlock();

    memcpy(buffer, m + 1, (size_t)length);
    ((char *)buffer)[length] = 0;
    free(m);
    return length;
}

int32_t otpd_info(otpd handle, char *buffer, int32_t size) {
    if (!is_buffer(buffer, size)) {
        return OTPD_ERR_ARGUMENT;
    }

    lock();
    const box *b = find_for_game(handle);
    int32_t length = b ? (int32_t)strlen(b->info) : OTPD_ERR_HANDLE;
    if (b && buffer && length < size) {
        memcpy(buffer, b->info, (size_t)length + 1);
    }
    unlock();
    return length;
}

int32_t otpd_close(otpd handle) {
    lock();
    box *b = find_for_game(handle);
    int32_t result = b ? 0 : OTPD_ERR_HANDLE;
    if (b) {
        b->released = true;
        notify_go(b);
        free_if_finished(b);
    }
    unlock();
    return result;
}

static int32_t count_released(void) {
    int32_t count = 0;
    lock();
    for (const box *b = boxes; b; b = b->next) {
        count += b->released;
    }
    unlock();
    return count;
}

int32_t otpd_drain(int32_t milliseconds) {
    if (milliseconds < 0) {
        return OTPD_ERR_ARGUMENT;
    }

    int64_t deadline = now_milliseconds() + milliseconds;
    while (count_released() > 0 && now_milliseconds() < deadline) {
        sleep_briefly();
    }
    return count_released();
}

/* Returns a box with an event, and moves it to the end of the list, so that the others get their turns. */
static box *next_changed(void) {
    for (box **at = &boxes; *at; at = &(*at)->next) {
        box *b = *at;
        if (b->changed) {
            *at = b->next;
            b->next = NULL;
            *find(b->handle) = b;
            return b;
        }
    }
    return NULL;
}

mailbox_event mailbox_wait(void) {
    lock();
    box *b = next_changed();
    while (!b) {
        await_change();
        b = next_changed();
    }

    mailbox_event event = {.handle = b->handle, .opened = !b->announced, .released = b->released};
    b->changed = false;
    b->announced = true;
    unlock();
    return event;
}

mailbox_message *mailbox_take(otpd handle) {
    lock();
    box *b = find_for_go(handle);
    mailbox_message *m = b ? pop(&b->from_game) : NULL;
    unlock();
    return m;
}

int32_t mailbox_put(otpd handle, const void *bytes, int32_t length) {
    if (length == 0) { /* the game could not tell it from no message */
        return 0;
    }
    mailbox_message *m = new_message(bytes, length);
    if (!m) {
        return MAILBOX_NO_MEMORY;
    }

    lock();
    box *b = find_for_go(handle);
    bool wanted = b && !b->released;
    int32_t result = 0;
    if (wanted) {
        result = push(&b->to_game, m, MAILBOX_TO_GAME);
        b->wants_room = result != 0;
    }
    unlock();

    if (!wanted || result != 0) {
        free(m);
    }
    return result;
}

void mailbox_describe(otpd handle, int32_t state, const void *info, int32_t length) {
    lock();
    box *b = find_for_go(handle);
    if (b && length < MAILBOX_INFO) {
        memcpy(b->info, info, (size_t)length);
        b->info[length] = 0;
    }
    if (b && state > b->state) {
        b->state = state;
        free_if_finished(b);
    }
    unlock();
}

#ifndef _WIN32
/* Go's threads do not exist in a child, and the connections stay the parent's. */
static void enter_child(void) {
    forked = true;
    boxes = NULL;
    unlock();
}

__attribute__((constructor)) static void watch_forks(void) { pthread_atfork(lock, unlock, enter_child); }

/* Windows has no such moment: it ends all other threads before it tells a library. */
__attribute__((destructor)) static void drain_at_exit(void) { otpd_drain(MAILBOX_EXIT_WAIT); }
#endif
