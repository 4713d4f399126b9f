// Stands where Unity's compiled C# does: it calls the functions of Otpd.jslib as Jslib.cs declares them. TestCSharpJslib drives it.

#include <emscripten.h>
#include <stdlib.h>
#include <string.h>

int OtpdOpen(const char *url, int length, int mostUnread);
int OtpdState(int id);
int OtpdCloseCode(int id);
int OtpdCloseText(int id, char *buffer, int room);
void OtpdSend(int id, const char *bytes, int length);
int OtpdReceive(int id, char *buffer, int room);
void OtpdClose(int id);

static char buffer[1 << 16];

EMSCRIPTEN_KEEPALIVE int dial(const char *url, int mostUnread) { return OtpdOpen(url, strlen(url), mostUnread); }

EMSCRIPTEN_KEEPALIVE int state(int id) { return OtpdState(id); }

EMSCRIPTEN_KEEPALIVE int code(int id) { return OtpdCloseCode(id); }

EMSCRIPTEN_KEEPALIVE char *text(int id, int room) {
  buffer[OtpdCloseText(id, buffer, room)] = 0;
  return buffer;
}

// The bytes are overwritten at once, as C# reuses its buffers.
EMSCRIPTEN_KEEPALIVE void say(int id, const char *bytes, int length) {
  OtpdSend(id, memcpy(buffer, bytes, length), length);
  memset(buffer, 0xc1, length);
}

// Returns all that has arrived, in hex. It is taken in pieces of so many bytes.
EMSCRIPTEN_KEEPALIVE char *hear(int id, int room) {
  static char hex[1 << 20];
  char *at = hex;
  for (int n; (n = OtpdReceive(id, buffer, room)) > 0;) {
    if (n > room || at + 2 * n >= hex + sizeof hex) abort();
    for (int i = 0; i < n; i++) {
      *at++ = "0123456789abcdef"[buffer[i] >> 4 & 15];
      *at++ = "0123456789abcdef"[buffer[i] & 15];
    }
  }
  *at = 0;
  return hex;
}

EMSCRIPTEN_KEEPALIVE void hangUp(int id) { OtpdClose(id); }

// A heap that grows replaces all of JavaScript's views of it.
EMSCRIPTEN_KEEPALIVE void *grow(void) { return malloc(64 << 20); }
