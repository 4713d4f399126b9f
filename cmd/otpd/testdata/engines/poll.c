/* poll ADDRESS FRAMES watches examples/arena at 60 frames a second. It prints the microseconds that a frame has spent
 * in the library, the messages of a frame, and the most megabytes that the process has had resident. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <otpd.h>

static otpd client;
static char message[1 << 20];

static void submit(const char *command) {
    if (otpd_send(client, command, (int32_t)strlen(command)) < 0) {
        exit(EXIT_FAILURE);
    }
}

static void sleep_for_a_frame(void) { nanosleep(&(struct timespec){.tv_nsec = 1000000000 / 60}, NULL); }

/* Returns the result of a command. */
static const char *ask(const char *command) {
    submit(command);
    while (otpd_state(client) != OTPD_CLOSED) {
        if (otpd_receive(client, message, sizeof message) == 0) {
            sleep_for_a_frame();
        } else if (strstr(message, "\"ok\":")) {
            return strstr(message, "\"ok\":") + strlen("\"ok\":");
        }
    }
    exit(EXIT_FAILURE);
}

static double microseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return ((double)now.tv_sec * 1e6) + ((double)now.tv_nsec / 1e3);
}

static double peak_megabytes(void) {
    char line[256] = "";
    FILE *status = fopen("/proc/self/status", "r");
    if (!status) {
        exit(EXIT_FAILURE);
    }

    while (fgets(line, sizeof line, status) && !strstr(line, "VmHWM:")) {
    }
    (void)fclose(status);
    return strtod(line + strlen("VmHWM:"), NULL) * 1024 / 1e6;
}

int main(int argc, char **argv) {
    if (argc != 3) {
        return 2;
    }
    long frames = strtol(argv[2], NULL, 10);

    char text[256];
    (void)snprintf(text, sizeof text, "{\"address\":\"%s\",\"carrier\":\"quic\"}", argv[1]);
    client = otpd_open(text);
    ask("{\"n\":1,\"do\":\"call\",\"id\":\"Auth\",\"field\":\"Guest\"}");
    const char *me = ask("{\"n\":1,\"do\":\"own\",\"class\":\"Fighter\"}");
    (void)snprintf(text, sizeof text, "{\"n\":1,\"do\":\"follow\",\"id\":%.38s}", me);
    ask(text);

    double spent = 0;
    double messages = 0;
    for (long i = 0; i < frames; i++) {
        double start = microseconds();
        while (otpd_receive(client, message, sizeof message) > 0) {
            messages++;
        }
        submit("{\"n\":1,\"do\":\"draw\"}");
        spent += microseconds() - start;
        sleep_for_a_frame();
    }

    printf("%f %f %f\n", spent / (double)frames, messages / (double)frames, peak_megabytes());
    return otpd_close(client);
}
