//go:build libotpd

/* Keeps Go's runtime from disturbing the process that loads the library. The build tag keeps this file out of
 * ordinary programs, such as this package's tests, where Go owns the process. */
#ifdef _WIN32
#include <windows.h>

/* Go's threads never end, so FreeLibrary must not unmap their code. */
__attribute__((constructor)) static void pin_library(void) {
    static HMODULE self;
    GetModuleHandleExA(GET_MODULE_HANDLE_EX_FLAG_PIN | GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS, (LPCSTR)&self, &self);
}

#else
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

/* Go's constructor replaces the handlers for faults and SIGPIPE, and adds SA_ONSTACK to all others. That crashes .NET
 * and Mono, which use signals for exceptions and to stop threads. So one function runs before that constructor, and one
 * after it. This is safe only because no thread of the host runs Go. The price is that a nil pointer in Go is a crash
 * of the host, and not a panic. */
static struct sigaction host_actions[NSIG];
static sigset_t host_mask;

#ifdef __APPLE__
/* Go's threads never end, so dlclose must not unmap their code. On Linux, Go links with -z nodelete. */
__attribute__((constructor)) static void pin_library(void) {
    static void *pinned;
    Dl_info self;
    if (dladdr(&pinned, &self)) {
        pinned = dlopen(self.dli_fname, RTLD_NOW | RTLD_NODELETE);
    }
}

/* Priorities do not order the constructors of different files here, so scripts/native.sh passes -init. */
#define RUNS_FIRST __attribute__((visibility("default")))
#else
#define RUNS_FIRST __attribute__((constructor(101)))
#endif

RUNS_FIRST void otpd_before_go(void) {
    for (int number = 1; number < NSIG; number++) {
        sigaction(number, NULL, &host_actions[number]);
    }

    /* Go's threads inherit this mask, so signals such as SIGINT go to the host's threads. */
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &host_mask);
}

/* Go preempts with SIGURG. Its threads unblock SIGCHLD and SIGPROF, so the host's handlers need SA_ONSTACK. */
static bool stays_as_go_set_it(int number) {
#ifdef __APPLE__
    if (number == SIGPIPE) { /* it goes to any thread here, and not to the one that wrote */
        return true;
    }
#endif
    return number == SIGURG || number == SIGCHLD || number == SIGPROF;
}

/* Go's object file comes first on the linker's command line, so its constructor has run. */
__attribute__((constructor)) static void after_go(void) {
    for (int number = 1; number < NSIG; number++) {
        struct sigaction now;
        if (!stays_as_go_set_it(number) && sigaction(number, NULL, &now) == 0 && (now.sa_flags & SA_ONSTACK)) {
            sigaction(number, &host_actions[number], NULL);
        }
    }
    pthread_sigmask(SIG_SETMASK, &host_mask, NULL);
}
#endif
