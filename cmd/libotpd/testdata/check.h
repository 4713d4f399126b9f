#ifndef OTPD_CHECK_H
#define OTPD_CHECK_H

#include <stdio.h>
#include <stdlib.h>

static void check(int holds, const char *file, int line, const char *condition) {
    if (!holds) {
        fprintf(stderr, "%s:%d: failed: %s\n", file, line, condition);
        _Exit(1);
    }
}

#define CHECK(condition) check(!!(condition), __FILE__, __LINE__, #condition)

#endif
