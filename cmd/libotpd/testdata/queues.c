/* Tests the mailbox without Go, whose part this program plays, so that the sanitizers see all threads. */
#include <sched.h>
#include <stdatomic.h>

#include "check.h"

/* The allocation that finds 1 here fails. */
static atomic_int failing;

static void *fallible_malloc(size_t size) { return failing > 0 && failing-- == 1 ? NULL : malloc(size); }

#define malloc fallible_malloc
#include "../mailbox.c"

enum { CHUNK = 1000, THREADS = 4, ROUNDS = 20000 };

static char large[MAILBOX_MESSAGE + 1];

static void finish(otpd h) { mailbox_describe(h, OTPD_CLOSED, "{\"a\":1}", 7); }

static otpd open_and_announce(void) {
    otpd h = otpd_open("options");
    mailbox_event event = mailbox_wait();
    CHECK(h > 0 && event.handle == h && event.opened && !event.released);

    mailbox_message *m = mailbox_take(h);
    CHECK(m->length == 7 && memcmp(m + 1, "options", 7) == 0);
    free(m);
    return h;
}

static void end(otpd h) {
    CHECK(otpd_close(h) == 0);
    finish(h);
}

static void check_stale(otpd h) {
    CHECK(otpd_state(h) == OTPD_ERR_HANDLE);
    CHECK(otpd_send(h, "a", 1) == OTPD_ERR_HANDLE);
    CHECK(otpd_receive(h, large, 9) == OTPD_ERR_HANDLE);
    CHECK(otpd_info(h, large, 9) == OTPD_ERR_HANDLE);
    CHECK(otpd_close(h) == OTPD_ERR_HANDLE);
}

static void test_bad_arguments(void) {
    otpd h = open_and_announce();
    CHECK(otpd_open(NULL) == OTPD_ERR_ARGUMENT);
    CHECK(otpd_send(h, NULL, 1) == OTPD_ERR_ARGUMENT);
    CHECK(otpd_send(h, "a", 0) == OTPD_ERR_ARGUMENT);
    CHECK(otpd_send(h, "a", -1) == OTPD_ERR_ARGUMENT);
    CHECK(otpd_send(h, large, sizeof large) == OTPD_ERR_ARGUMENT);
    CHECK(otpd_receive(h, NULL, 1) == OTPD_ERR_ARGUMENT);
    CHECK(otpd_receive(h, large, -1) == OTPD_ERR_ARGUMENT);
    CHECK(otpd_info(h, NULL, 1) == OTPD_ERR_ARGUMENT);
    CHECK(otpd_drain(-1) == OTPD_ERR_ARGUMENT);

    check_stale(0);
    check_stale(-1);
    check_stale(h + 1);
    end(h);
    check_stale(h);
}

static void test_last_message_comes_before_the_end(void) {
    otpd h = open_and_announce();
    CHECK(otpd_state(h) == OTPD_CONNECTING);
    mailbox_describe(h, OTPD_OPEN, "{}", 2);
    mailbox_describe(h, OTPD_CONNECTING, "{}", 2);
    CHECK(otpd_state(h) == OTPD_OPEN);

    CHECK(mailbox_put(h, "", 0) == 0 && mailbox_put(h, "abc", 3) == 0);
    finish(h);
    CHECK(otpd_send(h, "a", 1) == OTPD_ERR_CLOSED);

    char text[] = "-------";
    CHECK(otpd_receive(h, NULL, 0) == 3 && otpd_receive(h, text, 3) == 3 && otpd_info(h, text, 7) == 7);
    CHECK(text[0] == '-' && otpd_state(h) == OTPD_OPEN);
    CHECK(otpd_receive(h, text, 4) == 3 && strcmp(text, "abc") == 0);
    CHECK(otpd_receive(h, text, 4) == 0 && otpd_state(h) == OTPD_CLOSED);
    CHECK(otpd_info(h, text, 8) == 7 && strcmp(text, "{\"a\":1}") == 0);
    end(h);
}

static void test_released_handle_keeps_what_was_sent(void) {
    otpd h = open_and_announce();
    CHECK(otpd_drain(0) == 0);
    CHECK(otpd_send(h, "a", 1) == 0 && otpd_close(h) == 0);
    check_stale(h);
    CHECK(mailbox_wait().released && otpd_drain(2) == 1);

    mailbox_message *m = mailbox_take(h);
    CHECK(m);
    free(m);
    finish(h);
    CHECK(otpd_drain(INT32_MAX) == 0);
}

static void test_full_queues(void) {
    otpd h = open_and_announce();
    otpd other = open_and_announce();
    const size_t size = CHUNK + sizeof(mailbox_message);

    for (size_t i = 0; i < MAILBOX_TO_GAME / size; i++) {
        CHECK(mailbox_put(h, large, CHUNK) == 0);
    }
    CHECK(mailbox_put(h, large, CHUNK) == OTPD_ERR_FULL);
    CHECK(otpd_receive(h, large, CHUNK + 1) == CHUNK);
    CHECK(mailbox_wait().handle == h && mailbox_put(h, large, CHUNK) == 0);

    for (size_t i = 0; i < MAILBOX_FROM_GAME / size; i++) {
        CHECK(otpd_send(h, large, CHUNK) == 0);
    }
    CHECK(otpd_send(h, large, CHUNK) == OTPD_ERR_FULL);

    CHECK(otpd_send(other, large, MAILBOX_MESSAGE) == 0 && mailbox_put(other, large, sizeof large) == 0);
    end(h);
    end(other);
}

static void test_busy_handle_leaves_others_their_turn(void) {
    otpd quiet = open_and_announce();
    otpd busy = open_and_announce();
    CHECK(otpd_send(quiet, "a", 1) == 0);

    bool served = false;
    for (int i = 0; i < 2; i++) {
        CHECK(otpd_send(busy, "a", 1) == 0);
        served |= mailbox_wait().handle == quiet;
        free(mailbox_take(busy));
    }
    CHECK(served);
    end(quiet);
    end(busy);
}

static void test_limit_of_handles(void) {
    otpd all[MAILBOX_HANDLES];
    for (int i = 0; i < MAILBOX_HANDLES; i++) {
        all[i] = open_and_announce();
    }
    CHECK(otpd_open("") == OTPD_ERR_FULL);

    for (int i = 0; i < MAILBOX_HANDLES; i++) {
        end(all[i]);
    }
    otpd h = open_and_announce();
    CHECK(h > all[MAILBOX_HANDLES - 1]);
    end(h);
}

static void test_no_memory(void) {
    for (int i = 1; i <= 2; i++) {
        failing = i;
        CHECK(otpd_open("") == OTPD_ERR_FULL);
    }

    otpd h = open_and_announce();
    failing = 1;
    CHECK(otpd_send(h, "a", 1) == OTPD_ERR_FULL && !mailbox_take(h));
    failing = 1;
    CHECK(mailbox_put(h, "a", 1) == MAILBOX_NO_MEMORY && otpd_receive(h, NULL, 0) == 0);
    end(h);
}

static void *play(void *unused) {
    otpd h = otpd_open("");
    int32_t sent = 0, received = 0, echo[2] = {0};
    while (received < ROUNDS) {
        if (sent < ROUNDS) {
            CHECK(otpd_send(h, &sent, sizeof sent) == 0);
            sent++;
        }
        if (otpd_receive(h, echo, sizeof echo) > 0) {
            CHECK(echo[0] == received);
            received++;
        } else if (sent == ROUNDS) {
            sched_yield();
        }
        otpd_state(h + 1); /* another thread may be closing it */
    }

    CHECK(otpd_close(h) == 0);
    return unused;
}

static void test_threads(void) {
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++) {
        CHECK(pthread_create(&threads[i], NULL, play, NULL) == 0);
    }

    for (int finished = 0; finished < THREADS;) {
        mailbox_event event = mailbox_wait();
        for (mailbox_message *m = mailbox_take(event.handle); m; m = mailbox_take(event.handle)) {
            CHECK(mailbox_put(event.handle, m + 1, m->length) == 0);
            free(m);
        }
        if (event.released) {
            finish(event.handle);
            finished++;
        }
    }

    for (int i = 0; i < THREADS; i++) {
        pthread_join(threads[i], NULL);
    }
}

int main(void) {
    test_bad_arguments();
    test_last_message_comes_before_the_end();
    test_released_handle_keeps_what_was_sent();
    test_full_queues();
    test_busy_handle_leaves_others_their_turn();
    test_limit_of_handles();
    test_no_memory();
    test_threads();
    CHECK(!boxes);
    return 0;
}
