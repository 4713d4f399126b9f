"""As much of a WebSocket client (RFC 6455) as the conformance driver needs."""

import json
import queue
import socket
import struct
import threading
from urllib.parse import urlsplit

from otpd._library import plain

TEXT = 1
CLOSE = 8


class WebSocket:
    """Carries JSON. The queue messages has what arrives, and None at the end."""

    def __init__(self, url):
        url = urlsplit(url)
        self.socket = socket.create_connection((url.hostname, url.port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.sendall(
            f"GET {url.path or '/'}?{url.query} HTTP/1.1\r\nHost: {url.netloc}\r\n"
            "Upgrade: websocket\r\nConnection: Upgrade\r\n"
            "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n".encode()
        )
        # In Python 3.11, SimpleQueue.get waits forever if its timeout passes while the thread is preempted.
        self.messages = queue.Queue()
        self.stream = self.socket.makefile("rb")
        while self.stream.readline().strip():
            pass
        threading.Thread(target=self.read, daemon=True).start()

    def send(self, message):
        text = json.dumps(plain(message)).encode()
        self.socket.sendall(struct.pack(">BBQ4x", 0x80 | TEXT, 0xFF, len(text)) + text)  # with a mask of zeros

    def close(self):
        self.socket.sendall(struct.pack(">BB4xH", 0x80 | CLOSE, 0x82, 1000))
        self.socket.close()

    def read(self):
        text = b""
        while (header := self.stream.read(2)) and header[0] & 0x0F != CLOSE:
            length = header[1]
            if length >= 126:
                length = int.from_bytes(self.stream.read(2 if length == 126 else 8), "big")

            text += self.stream.read(length)
            if header[0] & 0x80:
                self.messages.put(json.loads(text))
                text = b""
        self.messages.put(None)
