"""A connection that collects the messages of some channels in the background."""

import contextlib
import socket
import threading

from harness import ReplyError, Resp, wait_until


def set_events(node, letters):
    def is_set():
        with node.connect() as client, contextlib.suppress(ReplyError):
            return client.command("CONFIG", "SET", "notify-keyspace-events", letters) == "OK"
    wait_until(is_set, f"notify-keyspace-events is {letters!r}")


class Subscriber:
    def __init__(self, port, *patterns):
        self.connection = Resp(port, None)
        self.messages = []
        for pattern in patterns or ["__keyevent@*"]:
            self.connection.command("PSUBSCRIBE", pattern)
        self.thread = threading.Thread(target=self.collect, daemon=True)
        self.thread.start()

    def collect(self):
        with contextlib.suppress(OSError):
            while True:
                self.messages.append(tuple(part.decode("latin-1") for part in self.connection.read_reply()[2:]))

    def events(self):
        """Pairs of event and key."""
        return [(channel.split(":", 1)[1], key) for channel, key in self.messages[:] if channel.startswith("__key")]

    def keys(self, event):
        return sorted(key for name, key in self.events() if name == event)

    def await_keys(self, event, keys):
        wait_until(lambda: set(keys) <= set(self.keys(event)), f"`{event}` comes for {len(keys)} keys")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(OSError):
            self.connection.socket.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.connection.close()
