"""Shadow mode: run beside another system on the same raws, and leave the duties towards the observatory to it."""

import os

from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE, Duty
from rapid.system.role_settings import RoleSettings

SETTINGS_WITHOUT_DUTY: dict[Duty, dict[str, object]] = {
    Duty.METRICS: {"publish_influx": {}, "publish_sasquatch": {}},
    Duty.CONSDB: {"publish_consdb": ""},
    Duty.RUBINTV: {"publish_rubintv": "", "publish_cluster": False, "rubintv": False},
    Duty.BUTLER: {"publish_butler": "", "butler_repo": ""},
    Duty.ACTIVE_OPTICS: {"publish_aos": ""},
}
"""The values that switch a duty off. What has no such setting asks `RoleSettings.has_duty`."""


def withhold_duties(settings: RoleSettings) -> RoleSettings:
    """Return settings in which the duties that were not taken over are switched off, and tell payloads of that."""
    if settings.has_duty(Duty.ACTIVE_OPTICS):
        os.environ.pop(READ_ONLY_BUTLER_VARIABLE, None)
    else:
        os.environ[READ_ONLY_BUTLER_VARIABLE] = "1"
    for duty, values in SETTINGS_WITHOUT_DUTY.items():
        if not settings.has_duty(duty):
            settings = settings.model_copy(update=values)
    return settings
