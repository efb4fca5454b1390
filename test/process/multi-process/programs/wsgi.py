"""A web application for gunicorn. With --preload, its master imports it, and forks."""

import work


def application(environ, start_response):
    start_response("204 No Content", [])
    return []


work.start()
