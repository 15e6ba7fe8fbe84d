"""gunicorn with a handler that mostly waits, as one that calls a database does."""

import time

from gunicorn.app.wsgiapp import run

# zonewise takes a pod under 5m for idle, and the safe start of idle pods waits.
CPU_SECONDS = 0.002


def app(environ, start_response):
    if environ["PATH_INFO"] != "/ready":
        done = time.process_time() + CPU_SECONDS
        while time.process_time() < done:
            pass
        time.sleep(0.4)
    start_response("200 OK", [("Content-Length", "4")])
    return [b"done"]


if __name__ == "__main__":
    run()
