"""Delay a page's requests, responses and events at random, as a slow network or a busy machine does.

A test that depends on their order then fails often, and not only once in a while. See ``tests/README.md``.
"""

import os
import zlib

from playwright.sync_api import Page

DELAY_MS = 1500
"""The delay of a fifth of all messages. It is longer than the interval at which Playwright repeats a check."""

SCRIPT = """
(({ seed, delayMs }) => {
  const [fetchAtOnce, setRealTimeout] = [window.fetch, window.setTimeout];
  // This is the minimal standard generator of Park and Miller.
  const random = () => (seed = (seed * 16807) % 2147483647) / 2147483647;
  const pause = () => new Promise((resume) => (random() < 0.2 ? setRealTimeout(resume, delayMs) : resume()));

  window.fetch = async (...request) => {
    await pause();
    const response = await fetchAtOnce(...request);
    await pause();
    return response;
  };

  // Events come through a port of the shared worker. They keep their order, and end when the port is closed.
  const { set } = Object.getOwnPropertyDescriptor(MessagePort.prototype, "onmessage");
  const { close } = MessagePort.prototype;
  const closed = new WeakSet();
  MessagePort.prototype.close = function () {
    closed.add(this);
    close.call(this);
  };
  Object.defineProperty(MessagePort.prototype, "onmessage", {
    set(handle) {
      let previous = Promise.resolve();
      set.call(this, (event) => {
        previous = Promise.all([previous, pause()]).then(() => closed.has(this) || handle(event));
      });
    },
  });
})
"""


def slow_down(page: Page, test_id: str) -> None:
    """Delay the page's traffic if the variable ``SLOW_NETWORK`` is set. Its value and the test's id are the seed."""
    if value := os.environ.get("SLOW_NETWORK"):
        seed = 1 + zlib.crc32(f"{value} {test_id}".encode()) % 2**30
        page.add_init_script(f"{SCRIPT}({{ seed: {seed}, delayMs: {DELAY_MS} }});")
