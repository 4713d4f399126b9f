/* The mailbox's lock, condition and clock on each system. Only mailbox.c includes this. */
#ifndef OTPD_SYSTEM_H
#define OTPD_SYSTEM_H

#include <stdint.h>

#ifdef _WIN32
#include <windows.h>

static SRWLOCK mutex = SRWLOCK_INIT;
static CONDITION_VARIABLE condition = CONDITION_VARIABLE_INIT;

static void lock(void) { AcquireSRWLockExclusive(&mutex); }
static void unlock(void) { ReleaseSRWLockExclusive(&mutex); }
static void await_change(void) { SleepConditionVariableSRW(&condition, &mutex, INFINITE, 0); }
static void signal_change(void) { WakeConditionVariable(&condition); }
static void sleep_briefly(void) { Sleep(1); }
static int64_t now_milliseconds(void) { return (int64_t)GetTickCount64(); }

#else
#include <pthread.h>
#include <time.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;

static void lock(void) { pthread_mutex_lock(&mutex); }
static void unlock(void) { pthread_mutex_unlock(&mutex); }
static void await_change(void) { pthread_cond_wait(&condition, &mutex); }
static void signal_change(void) { pthread_cond_signal(&condition); }
static void sleep_briefly(void) { nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL); }

static int64_t now_milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
#endif

#endif
