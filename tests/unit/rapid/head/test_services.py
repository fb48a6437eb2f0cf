"""The registry of leader services is complete, and the site's settings select from it."""

import pkgutil
from importlib import import_module

import pytest

import rapid.head
from rapid.head.services.protocol import LeaderService, ServiceSettings
from rapid.head.services.registry import SERVICES


def list_enabled(settings: ServiceSettings) -> set[str]:
    return {service.name for service in SERVICES if service.is_enabled(settings)}


def test_every_service_of_the_head_is_registered_under_its_own_name() -> None:
    for module in pkgutil.walk_packages(rapid.head.__path__, "rapid.head."):
        import_module(module.name)
    assert set(LeaderService.__subclasses__()) == set(SERVICES)
    assert len({service.name for service in SERVICES}) == len(SERVICES)


def test_the_control_state_is_restored_before_any_other_service_prepares() -> None:
    assert SERVICES[0].name == "control"


@pytest.mark.parametrize(("setting", "name"), [("control_backup", "control"), ("gaia", "Gaia stars")])
def test_an_optional_service_runs_only_if_it_is_configured(setting: str, name: str) -> None:
    assert list_enabled(ServiceSettings(**{setting: object()})) - list_enabled(ServiceSettings()) == {name}


def test_automatic_calib_builds_can_be_disabled() -> None:
    assert list_enabled(ServiceSettings()) - list_enabled(ServiceSettings(build_calibs=False)) == {"calibs"}
