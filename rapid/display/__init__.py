"""The display role: web pages for the control room, and the JSON API behind them.

One process reads the job queue's event stream, keeps the current night in memory, and sends changes to every browser as
server-sent events. The HTML pages and the API are built from the same response classes, defined in `models`. Clients
without an access token can only read.

* `live` holds the current night and the event stream.
* `pages` renders the HTML pages.
* `api` has the JSON routes.
* `images` serves mosaics and full-resolution images to the image viewer.
"""
