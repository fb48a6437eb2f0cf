"""Choose the adapters that work under some settings. Nothing else decides what shadow mode switches off."""

from collections.abc import Iterable, Mapping
from pathlib import Path

from rapid.base.runtime.plugins import ADAPTERS, DESTINATIONS, list_entry_points, report_unusable
from rapid.definitions.duties import Duty
from rapid.system.adapters.adapter import Adapter, overrides
from rapid.system.adapters.registry import load_adapter_classes
from rapid.system.role_settings import RoleSettings


def make_adapters(settings: RoleSettings) -> dict[str, Adapter]:
    """Return all installed adapters by name, whether or not they are to work. One that cannot be made is left out."""
    adapters = {}
    for name, adapter_class in load_adapter_classes().items():
        try:
            adapter = adapter_class(settings)
            _ = adapter.is_configured, list(adapter.list_folders())  # Every role asks for these.
        except Exception as error:  # noqa: BLE001 - the roles work without it
            report_unusable(ADAPTERS, name, f"{type(error).__name__}: {error}")
        else:
            adapters[name] = adapter
    return adapters


def keep_working(adapters: Mapping[str, Adapter]) -> dict[str, Adapter]:
    """Return the adapters that are configured, and that shadow mode does not switch off."""
    return {name: one for name, one in adapters.items() if one.is_configured and (one.is_on_duty or one.runs_in_shadow)}


def select_adapters(settings: RoleSettings) -> dict[str, Adapter]:
    """Return the adapters that are to work, by name."""
    return keep_working(make_adapters(settings))


def list_adapter_roles(settings: RoleSettings) -> list[str]:
    """Return the further commands that `rapid up` runs as roles."""
    return [adapter.role for adapter in select_adapters(settings).values() if adapter.role]


def list_plugin_destinations(settings: RoleSettings) -> list[str]:
    """Return the names of the destinations that are registered without an adapter, unless shadow mode switches them off."""
    return list(list_entry_points(DESTINATIONS)) if settings.has_duty(Duty.METRICS) else []


def list_settings_off_duty(settings: RoleSettings) -> set[str]:
    """Return the names of the settings that only adapters without their duty have."""
    adapters = make_adapters(settings).values()
    switched_off = _list_settings(adapter for adapter in adapters if not adapter.is_on_duty)
    return switched_off - _list_settings(adapter for adapter in adapters if adapter.is_on_duty)


def _list_settings(adapters: Iterable[Adapter]) -> set[str]:
    return {
        name
        for adapter in adapters
        if adapter.duty or not adapter.runs_in_shadow
        for name in adapter.Config.model_fields
    }


def list_output_folders(settings: RoleSettings) -> tuple[Path, ...]:
    """Return the folders that the system writes. They contain FITS files that must not be mistaken for raws."""
    own = settings.products, settings.calibs, settings.templates, settings.astrometry_folder
    others = (folder for adapter in make_adapters(settings).values() for folder in adapter.list_folders())
    return tuple(Path(str(location).removeprefix("file://")) for location in (*own, *others) if location)


def are_all_plots_read(settings: RoleSettings) -> bool:
    """Return whether the movie and every plot must be in the products store without anybody asking for them."""
    has_reader = any(adapter.reads_all_plots for adapter in select_adapters(settings).values())
    return bool(settings.draw_all_plots or has_reader or list_entry_points(DESTINATIONS))


def has_destinations(settings: RoleSettings) -> bool:
    """Return whether the settings give the publish role any work."""
    methods = Adapter.make_destinations, Adapter.make_mirrors, Adapter.run_in_publisher
    return bool(
        any(overrides(type(adapter), *methods) for adapter in select_adapters(settings).values())
        or list_entry_points(DESTINATIONS)
        or settings.publish_webhook
        or settings.alerts
        or settings.notify
        or settings.telemetry  # the publish role adds the mount's motion to summaries
    )
