/* Draws the herd for BenchmarkClients, and parses every message as a game would. The argument is the address. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <cjson/cJSON.h>
#include <otpd.h>

enum { FRAME_NANOSECONDS = 1000000000 / 60 };

static otpd client;
static char text[1 << 20];
static int frames; /* that the library has computed */
static int asked;

static void submit(const char *command) { otpd_send(client, command, (int32_t)strlen(command)); }

static const cJSON *member(const cJSON *object, const char *name) {
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static void handle(const cJSON *message) {
    const cJSON *herd = member(member(message, "ok"), "drawn");
    if (cJSON_IsTrue(member(message, "ok"))) {
        submit("{\"do\":\"open\",\"parent\":\"#2\",\"zones\":[1]}");
    }
    if (!herd) {
        return;
    }

    int drawn = 0;
    double sum = 0;
    for (const cJSON *sheep = herd->child; sheep; sheep = sheep->next) {
        const cJSON *position = member(sheep, "position");
        sum += member(position, "X")->valuedouble + member(position, "Y")->valuedouble;
        drawn++;
    }

    if (++frames % 60 == 0) {
        printf("draws %d at %f\n", drawn, sum);
        (void)fflush(stdout);
    }
}

int main(int argc, char **argv) {
    if (argc != 2) {
        return 2;
    }
    (void)snprintf(text, sizeof text, "{\"address\":\"%s\"}", argv[1]);
    client = otpd_open(text);
    submit("{\"n\":1,\"do\":\"call\",\"id\":\"Gate\",\"field\":\"Enter\",\"value\":true}");

    while (otpd_state(client) != OTPD_CLOSED) {
        while (otpd_receive(client, text, sizeof text) > 0) {
            cJSON *message = cJSON_Parse(text);
            handle(message);
            cJSON_Delete(message);
        }
        if (asked == frames) {
            submit("{\"n\":2,\"do\":\"draw\"}");
            asked++;
        }

        struct timespec now;
        clock_gettime(CLOCK_MONOTONIC, &now);
        nanosleep(&(struct timespec){.tv_nsec = FRAME_NANOSECONDS - (now.tv_nsec % FRAME_NANOSECONDS)}, NULL);
    }
    return 1;
}
