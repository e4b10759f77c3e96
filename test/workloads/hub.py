"""A model hub on loopback that serves one directory as every model, so that the real client fills its cache."""

import hashlib
import http.server
import shutil
import threading
from contextlib import contextmanager

COMMIT = "c0ffee00" * 5


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        path = self.server.directory / self.path.split("?")[0].rpartition("/")[2]
        found = "/resolve/" in self.path and path.is_file()

        self.send_response(200 if found else 404)
        self.send_header("X-Repo-Commit", COMMIT)
        self.send_header("Content-Length", path.stat().st_size if found else 0)
        if found:
            self.send_header(
                "ETag", f'"{hashlib.sha256(path.name.encode()).hexdigest()}"'
            )
        else:
            self.send_header("X-Error-Code", "EntryNotFound")
        self.end_headers()
        if found and self.command == "GET":
            with path.open("rb") as file:
                shutil.copyfileobj(file, self.wfile)

    do_HEAD = do_GET


@contextmanager
def serve(directory):
    """Yields the hub's URL."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.directory = directory
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
