/* Usage: host LIBRARY CASE OPTIONS
 *
 * Loads the real library as an engine does. The server in OPTIONS echoes frames. */
#include <dlfcn.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../otpd.h"
#include "check.h"

#define CALL(name, ...) ((__typeof__(&(name)))dlsym(library, #name))(__VA_ARGS__)

enum { FRAME = 10000 };

static void *library;
static const char *path, *options;
static char buffer[1 << 16];
/* A frame with an unused number, filled up by a bin. */
static unsigned char frame[FRAME] = {0x92, 99, 0xc5, (FRAME - 5) >> 8, (FRAME - 5) & 0xff};

static void load(void) {
    library = dlopen(path, RTLD_NOW);
    CHECK(library);
    CHECK(CALL(otpd_abi, ) == OTPD_ABI);
}

static void receive_frames(otpd h, int count) {
    for (int missing = count * FRAME; missing > 0;) {
        int32_t length = CALL(otpd_receive, h, buffer, sizeof buffer);
        CHECK(length >= 0 && length <= missing && CALL(otpd_state, h) != OTPD_CLOSED);
        missing -= length;
        if (length == 0) {
            usleep(100);
        }
    }
}

static void echo(otpd h) {
    CHECK(CALL(otpd_send, h, frame, FRAME) == 0);
    receive_frames(h, 1);
}

static otpd open_link(void) {
    otpd h = CALL(otpd_open, options);
    echo(h);
    return h;
}

static void on_signal(int number) { _Exit(100 + number); }

static void test_signals(void) {
    const int numbers[] = {SIGSEGV, SIGBUS, SIGFPE, SIGINT, SIGTERM, SIGUSR1, SIGXCPU,
#ifdef __linux__
                           SIGPIPE, SIGPWR, SIGRTMIN
#endif
    };
    const size_t count = sizeof numbers / sizeof *numbers;
    for (size_t i = 0; i < count; i++) {
        signal(numbers[i], on_signal);
    }

    load();
    otpd h = open_link();
    sigset_t mask;
    sigprocmask(SIG_BLOCK, NULL, &mask);
    for (size_t i = 0; i < count; i++) {
        struct sigaction now;
        sigaction(numbers[i], NULL, &now);
        CHECK(now.sa_handler == on_signal && !(now.sa_flags & SA_ONSTACK) && !sigismember(&mask, numbers[i]));
    }

    /* A signal waits for the host, although Go's threads could take it. */
    sigaddset(&mask, SIGINT);
    sigprocmask(SIG_BLOCK, &mask, NULL);
    kill(getpid(), SIGINT);
    echo(h);
    sigpending(&mask);
    CHECK(sigismember(&mask, SIGINT));
}

static void test_unload(void) {
    load();
    otpd h = open_link();
    for (int i = 0; i < 5; i++) {
        CHECK(dlclose(library) == 0);
        load();
        echo(h);
    }
}

static void test_fork(void) {
    load();
    otpd h = open_link();
    if (fork() == 0) {
        CHECK(CALL(otpd_close, h) == OTPD_ERR_HANDLE && CALL(otpd_open, options) == OTPD_ERR_CLOSED);
        exit(0);
    }

    int status = -1;
    wait(&status);
    CHECK(status == 0);
    echo(h);
}

static void test_stuck(void) {
    load();
    otpd stuck = open_link();
    otpd other = open_link();

    /* It sends without receiving, until nothing moves while the other handle makes many round trips. */
    int sent = 0;
    for (int refusals = 0; refusals < 50;) {
        if (CALL(otpd_send, stuck, frame, FRAME) == 0) {
            sent++;
            refusals = 0;
        } else {
            refusals++;
            echo(other);
        }
        CHECK(sent * FRAME < 10 << 20);
    }
    receive_frames(stuck, sent);
}

static void test_exit(void) {
    load();
    otpd h = open_link();
    CHECK(CALL(otpd_send, h, frame, FRAME) == 0 && CALL(otpd_send, h, "\x91\x03", 2) == 0);
    CHECK(CALL(otpd_close, h) == 0);
}

static void print_info(void) {
    load();
    otpd h = CALL(otpd_open, options);
    while (CALL(otpd_state, h) == OTPD_CONNECTING) {
        usleep(100);
    }
    CALL(otpd_info, h, buffer, sizeof buffer);
    puts(buffer);
}

static void print_memory(void) {
    load();
    otpd h = open_link();
    for (int i = 0; i < 2000; i++) {
        echo(h);
    }

    snprintf(buffer, sizeof buffer, "%d", (int)getpid());
    if (fork() == 0) {
        execlp("ps", "ps", "-o", "rss=", "-p", buffer, (char *)NULL);
    }
    wait(NULL);
}

int main(int argc, char **argv) {
    const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {
        {"signals", test_signals}, {"unload", test_unload}, {"fork", test_fork},      {"stuck", test_stuck},
        {"exit", test_exit},       {"info", print_info},    {"memory", print_memory},
    };

    CHECK(argc == 4);
    path = argv[1];
    options = argv[3];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        if (strcmp(cases[i].name, argv[2]) == 0) {
            cases[i].run();
            return 0;
        }
    }
    return 2;
}
