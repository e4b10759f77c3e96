"""A file that stays open for writing, for readers on other mounts."""

import os


def begin_file(path, content):
    """Returns the descriptor of a new file whose content is synced."""
    writer = os.open(path, os.O_WRONLY | os.O_CREAT)
    os.write(writer, content)
    os.fsync(writer)
    return writer
