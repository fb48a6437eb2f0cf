"""Load the classes of the installed adapters, and add their settings to those of the system."""

import sys
from collections.abc import Iterable
from functools import lru_cache
from inspect import get_annotations, isclass
from typing import TypeVar, cast

from pydantic import BaseModel

from rapid.base.runtime.plugins import ADAPTERS, is_packaged, list_entry_points, load_entry, report_unusable
from rapid.config import SettingsGroup
from rapid.definitions.duties import Duty
from rapid.errors import ConfigurationError
from rapid.system.adapters.adapter import Adapter

SettingsT = TypeVar("SettingsT", bound=BaseModel)


def load_adapter_classes() -> dict[str, type[Adapter]]:
    """Return the usable adapters by name: first those of this package, and then the others."""
    return _load_classes(tuple(list_entry_points(ADAPTERS)))


@lru_cache(maxsize=4)
def _load_classes(names: tuple[str, ...]) -> dict[str, type[Adapter]]:
    from rapid.system.role_settings import RoleSettings

    classes: dict[str, type[Adapter]] = {}
    owners = _find_owners(RoleSettings)
    for name in sorted(names, key=lambda name: not is_packaged(ADAPTERS, name)):
        try:
            classes[name] = _load_class(name, owners)
        except ConfigurationError as error:
            # Its settings are missing too, so those in the environment would be ignored without a word.
            sys.stderr.write(f"rapid: {error.message}\n")
    return classes


def _load_class(name: str, owners: dict[str, type]) -> type[Adapter]:
    """Return an adapter's class, and add the names of its settings to those that are taken."""
    loaded = load_entry(ADAPTERS, name)
    if not (isclass(loaded) and issubclass(loaded, Adapter)):
        raise report_unusable(ADAPTERS, name, "it is not a subclass of rapid.system.adapters.Adapter")
    if SettingsGroup not in getattr(loaded.Config, "__mro__", ()):
        raise report_unusable(ADAPTERS, name, "its Config is not a subclass of rapid.system.adapters.SettingsGroup")

    own = _find_owners(loaded.Config)
    if taken := [setting for setting, owner in own.items() if owners.get(setting, owner) is not owner]:
        raise report_unusable(ADAPTERS, name, f"its Config declares {', '.join(taken)}, which exists already")
    if required := [setting for setting, field in loaded.Config.model_fields.items() if field.is_required()]:
        raise report_unusable(ADAPTERS, name, f"its setting {required[0]} has no default")
    owners.update(own)
    return loaded


def _find_owners(model: type[BaseModel]) -> dict[str, type]:
    """Return the class that declares each field, validator and property. Adapters share settings by a common base."""
    declaring = [base for base in reversed(model.__mro__) if not base.__module__.startswith(("pydantic", "builtins"))]
    return {
        name: base
        for base in declaring
        for name in (*get_annotations(base), *vars(base))
        if not (name.startswith(("__", "_abc")) or name == "model_config")
    }


def add_adapter_settings(settings_class: type[SettingsT]) -> type[SettingsT]:
    """Return a subclass that has the settings of all adapters as well."""
    groups = _drop_inherited({adapter.Config: None for adapter in load_adapter_classes().values()})
    return cast(type[SettingsT], _combine(settings_class, groups))


def _drop_inherited(groups: Iterable[type[SettingsGroup]]) -> tuple[type[SettingsGroup], ...]:
    inherited = {SettingsGroup, *(base for group in groups for base in group.__mro__[1:])}
    return tuple(group for group in groups if group not in inherited)


@lru_cache(maxsize=4)
def _combine(settings_class: type, groups: tuple[type[SettingsGroup], ...]) -> type:
    return type(settings_class.__name__, (*groups, settings_class), {"__module__": __name__})


def list_duties() -> list[str]:
    """Return the duties that a system in shadow mode can take over."""
    declared = (adapter.duty for adapter in load_adapter_classes().values())
    return list(dict.fromkeys(filter(None, (*map(str, Duty), *declared))))


def list_recorded_files() -> list[str]:
    """Return the names of the adapters' settings whose files a recording keeps."""
    return [setting for adapter in load_adapter_classes().values() for setting in adapter.recorded_files]
