"""Complete and check the settings of `rapid up`, so that a mistake ends the command before any role has started."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from rapid.base.text.known_names import find_misspelled
from rapid.errors import ConfigurationError

if TYPE_CHECKING:
    from rapid.system.role_settings import RoleSettings


def resolve_raws(settings: "RoleSettings") -> "tuple[RoleSettings, list[Path]]":
    """Return the settings with absolute locations of the raws, and the folders among these."""
    from rapid.base.runtime.plugins import find_source_name

    if not settings.raws:
        raise typer.BadParameter(
            "give the folder of the raws (rapid up FOLDER), or set RAPID_RAWS, or `raws:` in rapid.yaml"
        )
    locations = [settings.raws] if find_source_name(settings.raws) else list(map(make_absolute, settings.raw_locations))
    folders = [Path(location) for location in locations if location.startswith("/")]
    return settings.model_copy(update={"raws": ",".join(locations)}), folders


def protect_data_folder(data: Path) -> None:
    """Make the data folder private, and print a notice if that changes an existing folder or is impossible."""
    from rapid.system.private_data import close_data_folder
    from rapid.system.running_system import check_data_folder

    check_data_folder(data)
    try:
        if close_data_folder(data):
            print(
                f"rapid: other accounts can no longer open {data}; `chmod g+rxs` shares it with its group",
                file=sys.stderr,
            )
    except OSError as error:
        print(
            f"rapid: other accounts can open {data}, and that cannot be changed: {error.strerror or error}",
            file=sys.stderr,
        )


def resolve_camera(settings: "RoleSettings", folders: list[Path]) -> "RoleSettings":
    """Return the settings with the camera's name. Unless it is given, wait for the first raw, and infer it."""
    from rapid.system.camera import load_and_register_camera

    if "camera" in settings.model_fields_set and settings.camera:  # The default, LSSTCam, suits few sites.
        return settings.model_copy(update={"camera": load_and_register_camera(settings.camera).name})
    if not folders:
        raise typer.BadParameter("give --camera or set RAPID_CAMERA: it is inferred only from raws in a folder")

    from rapid.cli.up.camera import find_folder_camera, serve_while_empty

    _make_raws_folder(folders[0])
    with serve_while_empty(folders[0], settings.host, settings.port) as port:
        name = load_and_register_camera(find_folder_camera(folders[0], settings.data)).name
    new_port = {} if port == settings.port else {"port": port}
    return settings.model_copy(update={"camera": name, **new_port})


def check_definitions(settings: "RoleSettings") -> None:
    """Raise `ConfigurationError` for a mistake in the site's pipelines, metrics, limits, rules or seeing monitor."""
    from rapid.definitions.metrics import check_site_metrics
    from rapid.definitions.pipeline.store import default_pipeline_registry, packaged_pipeline_registry
    from rapid.system.alerts import read_alerts
    from rapid.system.camera import load_and_register_camera
    from rapid.system.limit_files import check_fwhm_limit
    from rapid.worker.registry import check_pipelines

    check_pipelines(default_pipeline_registry(), trusted=packaged_pipeline_registry())
    check_site_metrics()
    check_fwhm_limit(settings, load_and_register_camera(settings.camera))
    read_alerts(settings)
    if settings.seeing_monitor:
        from rapid.gather.seeing_monitor import SeeingMonitor

        SeeingMonitor(settings.seeing_monitor).check()


def prepare_stores(settings: "RoleSettings", folders: list[Path], *, starts_redis: bool) -> None:
    """Make the folders of the raws, save the camera's definition, and check Redis and the adapters."""
    from rapid.system.adapters.selection import select_adapters
    from rapid.system.camera_definitions import save_definition
    from rapid.system.preparation import check_redis

    for folder in folders:
        _make_raws_folder(folder)
    if not starts_redis:
        check_redis(settings.redis_url, settings.camera)

    save_definition(settings.data, settings.camera)
    for adapter in select_adapters(settings).values():
        adapter.check()


def has_authentication(settings: "RoleSettings") -> bool:
    """Return whether users can sign in to the display."""
    return bool(settings.token or settings.proxy_header or settings.trusted_proxies)


def prepare_access(settings: "RoleSettings") -> "tuple[RoleSettings, str]":
    """Check the ports and the authentication. Without any, add a token of our own to the settings, and return it too."""
    from pydantic import SecretStr

    from rapid.base.http.http_server import check_port
    from rapid.system.private_data import TOKEN_FILE, get_local_secret
    from rapid.system.run import make_access
    from rapid.system.supervisor import LOOPBACK

    local_token = ""
    if has_authentication(settings):
        make_access(settings)  # Otherwise the display would fail, and be restarted for ever.
    elif settings.token is None:
        local_token = get_local_secret(settings.data / TOKEN_FILE)
        settings = settings.model_copy(update={"token": SecretStr(local_token)})

    check_port("port", settings.host, settings.port)
    if settings.metrics_port:
        check_port("metrics_port", settings.metrics_host or LOOPBACK, settings.metrics_port)
    return settings, local_token


def _make_raws_folder(raws: Path) -> None:
    """Create the folder of raws if it is missing, and print a notice. Reject a probable typo of an existing path."""
    first_missing_folder = next((folder for folder in (*reversed(raws.parents), raws) if not folder.exists()), None)
    if first_missing_folder is None:
        return
    sibling_folders = [path.name for path in first_missing_folder.parent.glob("*") if path.is_dir()]
    if suggestion := find_misspelled(first_missing_folder.name, sibling_folders, min_letters=3):
        suggested_path = first_missing_folder.with_name(suggestion) / raws.relative_to(first_missing_folder)
        raise ConfigurationError(
            "raws", f"there is no folder {raws}; did you mean {suggested_path}? If not, create it first"
        )
    raws.mkdir(parents=True)
    print(f"rapid: {raws} did not exist and is now an empty folder. Does the camera write there?", file=sys.stderr)


def make_absolute(location: str) -> str:
    """Return the absolute path of a folder. A URL is returned unchanged."""
    return location if "://" in location or not location else str(Path(location).absolute())
