"""Give a package's commands and routes the settings of its adapter."""

from typing import TypeVar

from rapid.system.adapters.adapter import Adapter

AdapterT = TypeVar("AdapterT", bound=Adapter)


def load_adapter(adapter_class: type[AdapterT]) -> AdapterT:
    """Return an installed adapter with the settings of this process: from the environment and the settings file.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a setting that is not valid.
    """
    from rapid.system.settings import make_settings  # That module loads the adapters, which import this one.

    return adapter_class(make_settings(uses_camera=False))
