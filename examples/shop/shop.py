"""The servers and the clients of the sample. Each request costs the same CPU time on any machine."""

import contextlib
import os
import signal
import socket
import sys
import time

PORT = 8080
# Three clients send each Service 45 requests a second, so each of its six pods uses 22.5m.
# zonewise takes a pod under 5m for idle, and the safe start of idle pods waits.
CPU_SECONDS_PER_REQUEST = 0.003
REQUESTS_PER_SECOND = 15


def serve():
    if socket.has_dualstack_ipv6():
        listener = socket.create_server(("", PORT), family=socket.AF_INET6, dualstack_ipv6=True)
    else:
        listener = socket.create_server(("", PORT))
    while True:
        done = time.process_time() + CPU_SECONDS_PER_REQUEST
        connection, _ = listener.accept()
        with connection, contextlib.suppress(OSError):
            connection.recv(4096)
            while time.process_time() < done:
                pass
            connection.sendall(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")


def call(service):
    # A hint only affects new connections, so each request has its own.
    address = (os.environ[f"{service}_SERVICE_HOST"], 80)
    try:
        with socket.create_connection(address, timeout=3) as connection:
            connection.sendall(b"GET / HTTP/1.1\r\nHost: shop\r\n\r\n")
            connection.recv(4096)
    except OSError as error:
        print(f"{service}: {error}", flush=True)


def send():
    due = time.monotonic()
    while True:
        call("WEB")
        call("CHECKOUT")
        # The client makes up for a slow answer, but for no more than a second.
        due = max(due + 1 / REQUESTS_PER_SECOND, time.monotonic() - 1)
        time.sleep(max(0, due - time.monotonic()))


# The first process of a container ignores a signal that it has no handler for.
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
{"server": serve, "client": send}[sys.argv[1]]()
