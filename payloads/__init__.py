"""The science code: pure functions of arrays, and small plugin classes (*payloads*) that call them."""

import rapid as _rapid  # noqa: F401 - installs the import hook that keeps the old names of moved modules working
