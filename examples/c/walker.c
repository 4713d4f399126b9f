/* A player of examples/arena, without graphics. It logs in, paces up and down with prediction, and prints twice a
 * second what it would draw. docs/games/c.md explains the messages.
 *
 *     walker 127.0.0.1:7198 [PIN]
 */
#include <math.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cjson/cJSON.h>
#include <otpd.h>

/* The n of our commands, which comes back with their answers. */
enum { GUEST = 1, OWN, FOLLOW, DUE, DRAW };

typedef struct {
    otpd client;
    int login;       /* the number of the login that is running */
    char token[512]; /* gets the same fighter back in a later session. A real game saves it */
    char me[40];     /* the fighter's id; empty while there is none */

    bool asked_due, asked_draw; /* each is asked again only after its answer */
    int direction;
    double x; /* as predicted */
    long frames;
} Game;

static const cJSON *member(const cJSON *object, const char *name) {
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static double number(const cJSON *object, const char *name) {
    const cJSON *value = member(object, name);
    return cJSON_IsNumber(value) ? value->valuedouble : 0;
}

static const char *text(const cJSON *object, const char *name) {
    const cJSON *value = member(object, name);
    return cJSON_IsString(value) ? value->valuestring : "";
}

/* Starts a command. Building it with a JSON library keeps a player's text from becoming a part of it. */
static cJSON *command(const char *verb, int n, const char *id) {
    cJSON *c = cJSON_CreateObject();
    cJSON_AddStringToObject(c, "do", verb);
    cJSON_AddNumberToObject(c, "n", n);
    if (id) {
        cJSON_AddStringToObject(c, "id", id);
    }
    return c;
}

/* Sends a command, and frees it. */
static void submit(const Game *game, cJSON *c) {
    char *json = cJSON_PrintUnformatted(c);
    int32_t status = otpd_send(game->client, json, json ? (int32_t)strlen(json) : 0);
    cJSON_free(json);
    cJSON_Delete(c);

    if (status < 0 && status != OTPD_ERR_CLOSED) {
        printf("cannot send: status %d\n", status);
        exit(EXIT_FAILURE);
    }
}

static void submit_in_login(const Game *game, cJSON *c) {
    cJSON_AddNumberToObject(c, "login", game->login);
    submit(game, c);
}

static void start_login(Game *game, int login) {
    game->login = login;
    game->me[0] = '\0';

    cJSON *c = command("call", GUEST, "Auth");
    cJSON_AddStringToObject(c, "field", "Guest");
    cJSON_AddStringToObject(cJSON_AddObjectToObject(c, "value"), "Secret", game->token);
    submit_in_login(game, c);
}

/* Takes the answer to one step of the login, and makes the next. */
static void continue_login(Game *game, int step, const cJSON *answer) {
    cJSON *c = NULL;
    if (member(answer, "error")) { /* the library decides whether to try again */
        c = command("ready", 0, NULL);
        cJSON_AddItemToObject(c, "error", cJSON_Duplicate(member(answer, "error"), true));
    } else if (step == GUEST) {
        (void)snprintf(game->token, sizeof game->token, "%s", text(member(member(answer, "ok"), "Token"), "Secret"));
        c = command("own", OWN, NULL);
        cJSON_AddStringToObject(c, "class", "Fighter");
    } else if (step == OWN) {
        (void)snprintf(game->me, sizeof game->me, "%s", text(answer, "ok"));
        submit_in_login(game, command("predict", 0, game->me));
        c = command("follow", FOLLOW, game->me);
    } else {
        printf("logged in as %s\n", game->me);
        c = command("ready", 0, NULL);
    }
    submit_in_login(game, c);
}

/* The server's step along X, rounded to the millimetres of its field. */
static double step(double x, double stick) {
    const double speed = 5;
    const double rate = 30;
    const double wall = 15;
    return round(fmax(-wall, fmin(x + (stick * speed / rate), wall)) * 1000) / 1000;
}

/* Replays the unconfirmed inputs on the server's value, and adds those that are due. */
static void steer(Game *game, const cJSON *due) {
    const cJSON *input = NULL;
    game->x = number(member(due, "value"), "X");
    cJSON_ArrayForEach(input, member(due, "inputs")) {
        game->x = step(game->x, number(input, "X"));
    }

    for (int i = 0; i < (int)number(due, "due"); i++) {
        if (game->x * game->direction > 4) {
            game->direction = -game->direction;
        }

        cJSON *c = command("input", 0, game->me);
        cJSON_AddNumberToObject(cJSON_AddObjectToObject(c, "value"), "X", game->direction);
        submit(game, c);
        game->x = step(game->x, game->direction);
    }
}

static void draw(Game *game, const cJSON *frame) {
    if (++game->frames % 30 != 0) {
        return;
    }

    const cJSON *drawn = NULL;
    cJSON_ArrayForEach(drawn, member(frame, "drawn")) {
        const cJSON *position = member(drawn, "position");
        double x = cJSON_IsTrue(member(drawn, "predicted")) ? game->x : number(position, "X");
        printf("%s %s at %.2f %.2f\n", text(drawn, "class"), text(drawn, "id"), x, number(position, "Y"));
    }
}

static void handle_answer(Game *game, int n, const cJSON *answer) {
    const cJSON *result = member(answer, "ok"); /* due has none if the fighter has just left */
    if (n == DUE) {
        game->asked_due = false;
        steer(game, result);
    } else if (n == DRAW) {
        game->asked_draw = false;
        draw(game, result);
    } else if ((int)number(answer, "login") == game->login) { /* or it is about a session that is over */
        continue_login(game, n, answer);
    }
}

static void handle_report(Game *game, const char *saw, const cJSON *report) {
    if (strcmp(saw, "login") == 0) {
        start_login(game, (int)number(report, "login"));
    } else if (strcmp(saw, "connected") == 0 && cJSON_IsTrue(member(report, "value"))) {
        printf("connected by %s\n", text(report, "carrier"));
    } else if (strcmp(saw, "connected") == 0) {
        puts("reconnecting");
    } else if (member(report, "error")) {
        printf("%s: %s\n", saw, text(member(report, "error"), "text"));
    }
}

/* Handles all messages that have arrived. */
static void poll_client(Game *game) {
    static char *buffer;
    static int32_t size;

    for (int32_t length = 0; (length = otpd_receive(game->client, buffer, size)) > 0;) {
        if (length >= size) {
            free(buffer);
            size = 2 * length;
            buffer = malloc((size_t)size);
            continue;
        }

        cJSON *message = cJSON_Parse(buffer);
        if (member(message, "n")) {
            handle_answer(game, (int)number(message, "n"), message);
        } else {
            handle_report(game, text(message, "saw"), message);
        }
        cJSON_Delete(message);
    }
}

/* Asks for what the next frame needs. */
static void ask_ahead(Game *game) {
    if (game->me[0] && !game->asked_due) {
        game->asked_due = true;
        submit(game, command("due", DUE, game->me));
    }
    if (!game->asked_draw) {
        game->asked_draw = true;
        submit(game, command("draw", DRAW, NULL));
    }
}

static otpd connect_to(const char *address, const char *pin) {
    cJSON *options = cJSON_CreateObject();
    cJSON_AddStringToObject(options, "address", address);
    cJSON_AddStringToObject(options, "pin", pin);
    cJSON_AddTrueToObject(options, "login");

    char *json = cJSON_PrintUnformatted(options);
    otpd client = otpd_open(json);
    cJSON_free(json);
    cJSON_Delete(options);
    return client;
}

static volatile sig_atomic_t interrupted;

static void interrupt(int signal_number) { interrupted = signal_number; }

int main(int argc, char **argv) {
    if (argc != 2 && argc != 3) {
        puts("usage: walker HOST:PORT [PIN]");
        return 2;
    }
    (void)signal(SIGINT, interrupt);

    Game game = {.client = connect_to(argv[1], argc == 3 ? argv[2] : ""), .direction = 1};
    while (!interrupted && game.client > 0 && otpd_state(game.client) != OTPD_CLOSED) {
        poll_client(&game);
        ask_ahead(&game);

        (void)fflush(stdout);
        nanosleep(&(struct timespec){.tv_nsec = 1000000000 / 60}, NULL);
    }

    otpd_close(game.client);
    return interrupted ? EXIT_SUCCESS : EXIT_FAILURE;
}
