// The browser's WebSocket for Unity's WebGL builds. Jslib.cs declares these functions, and says what they do.
//
// Nothing here calls into C#, which polls. The file keeps to ES5, and uses none of Emscripten's helpers for strings: their names differ
// between the versions that Unity ships. Addresses above 2 GiB arrive as negative numbers, hence the ">>> 0".

mergeInto(LibraryManager.library, {
  $otpdSockets: { last: 0, all: {} },

  OtpdOpen__deps: ['$otpdSockets'],
  OtpdOpen: function (url, length, mostUnread) {
    var CONNECTING = 0, OPEN = 1, CLOSED = 2;
    var s = { state: CONNECTING, code: 0, text: '', messages: [], first: 0, unread: 0, socket: null };
    var id = ++otpdSockets.last;
    otpdSockets.all[id] = s;
    function end(code, text) {
      if (s.state === CLOSED) return;
      s.state = CLOSED;
      s.code = code;
      s.text = text;
    }
    try {
      s.socket = new WebSocket(new TextDecoder().decode(HEAPU8.slice(url >>> 0, (url >>> 0) + length)));
    } catch (error) {
      end(0, String(error.message)); // such as ws:// on a page from https://
      return id;
    }
    s.socket.binaryType = 'arraybuffer';
    s.socket.onopen = function () {
      s.state = OPEN;
    };
    s.socket.onmessage = function (event) {
      if (s.state === CLOSED) return;
      // A browser cannot stop reading. The session resumes on another connection, after the last message that was kept.
      if (s.unread > mostUnread) {
        end(0, 'The game has not read what the server sent.');
        s.socket.close();
        return;
      }
      var message = new Uint8Array(event.data);
      s.messages.push(message);
      s.unread += message.length;
    };
    s.socket.onclose = function (event) {
      end(event.code, event.reason);
    };
    return id;
  },

  OtpdState__deps: ['$otpdSockets'],
  OtpdState: function (id) {
    return otpdSockets.all[id].state;
  },

  OtpdCloseCode__deps: ['$otpdSockets'],
  OtpdCloseCode: function (id) {
    return otpdSockets.all[id].code;
  },

  OtpdCloseText__deps: ['$otpdSockets'],
  OtpdCloseText: function (id, buffer, room) {
    var text = new TextEncoder().encode(otpdSockets.all[id].text).subarray(0, room);
    HEAPU8.set(text, buffer >>> 0);
    return text.length;
  },

  OtpdSend__deps: ['$otpdSockets'],
  OtpdSend: function (id, bytes, length) {
    var socket = otpdSockets.all[id].socket;
    // It is copied, because a WebSocket takes no shared memory.
    if (socket && socket.readyState === WebSocket.OPEN) socket.send(HEAPU8.slice(bytes >>> 0, (bytes >>> 0) + length));
  },

  OtpdReceive__deps: ['$otpdSockets'],
  OtpdReceive: function (id, buffer, room) {
    var s = otpdSockets.all[id];
    var n = 0;
    while (n < room && s.first < s.messages.length) {
      var message = s.messages[s.first];
      var part = message.subarray(0, room - n);
      HEAPU8.set(part, (buffer >>> 0) + n);
      n += part.length;
      if (part.length < message.length) s.messages[s.first] = message.subarray(part.length);
      else s.first++;
    }
    if (2 * s.first >= s.messages.length) {
      s.messages.splice(0, s.first);
      s.first = 0;
    }
    s.unread -= n;
    return n;
  },

  OtpdClose__deps: ['$otpdSockets'],
  OtpdClose: function (id) {
    var socket = otpdSockets.all[id].socket;
    delete otpdSockets.all[id];
    if (!socket) return;
    socket.onopen = socket.onmessage = socket.onclose = null;
    socket.close(1000);
  }
});
