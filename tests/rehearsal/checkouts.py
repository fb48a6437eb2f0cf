"""Prepare the observatory's programs for the rehearsal, from a folder with clones of their repositories."""

import subprocess
import sys
from pathlib import Path

from tests.run_all import CACHE

PREPARED = CACHE / "rapid-rehearsal"

SOURCES = {
    "OCPS": ("lsst-ts/dm_OCPS", "7c72243"),
    "MTAOS": ("lsst-ts/ts_mtaos", "a41ea6f"),
    "OFC": ("lsst-ts/ts_ofc", "2234ed3"),
    "RUBINTV": ("lsst-ts/rubintv", "ac1cc30"),
    "CONSDB": ("lsst-dm/consdb", "87b5eeb"),
    "SDM_SCHEMAS": ("lsst/sdm_schemas", "bbb8cfd"),
}
"""The repository and the commit of each program."""

REQUIREMENTS = {
    "RUBINTV": "fastapi<0.120 uvicorn websockets pydantic-settings boto3 jinja2 redis structlog pyyaml python-dateutil httpx",
    "CONSDB": "fastapi safir astropy uvicorn sqlalchemy psycopg2-binary lsst-felis pydantic-settings",
}
"""The packages of the programs that need an environment of their own."""

VARIABLES = (*(f"{name}_CHECKOUT" for name in SOURCES), *(f"{name}_PYTHON" for name in REQUIREMENTS))


def find_clone(folder: Path, repository: str, commit: str) -> Path:
    """Return the clone that has a commit. It may be bare, and may be one level below a folder with the repository's name."""
    name = repository.partition("/")[2]
    for candidate in (*folder.glob(f"*{name}"), *folder.glob(f"*{name}.git"), *folder.glob(f"*{name}/*")):
        command = ["git", "-C", candidate, "cat-file", "-e", f"{commit}^{{commit}}"]
        if subprocess.run(command, capture_output=True, check=False).returncode == 0:
            return candidate
    raise SystemExit(f"{folder} has no clone of {repository} with the commit {commit}")


def prepare(folder: Path, sources: dict[str, tuple[str, str]] = SOURCES) -> dict[str, str]:
    """Export each program's code and install its packages, unless that is done; return the `VARIABLES`."""
    variables = {}
    for name, (repository, commit) in sources.items():
        checkout = PREPARED / f"{name.lower()}-{commit}"
        python, done = checkout / "venv/bin/python", checkout / "prepared"
        if not done.exists():
            checkout.mkdir(parents=True, exist_ok=True)
            export = ["git", "-C", find_clone(folder, repository, commit), "archive", commit, "python"]
            export += ["yml"] if name == "SDM_SCHEMAS" else []
            archive = subprocess.run(export, stdout=subprocess.PIPE, check=True).stdout
            subprocess.run(["tar", "-x", "-C", checkout], input=archive, check=True)
            if name in REQUIREMENTS:
                uv = Path(sys.executable).with_name("uv")
                subprocess.run([uv, "venv", "--clear", f"--python={sys.executable}", checkout / "venv"], check=True)
                subprocess.run([uv, "pip", "install", f"--python={python}", *REQUIREMENTS[name].split()], check=True)
            done.touch()
        variables[f"{name}_CHECKOUT"] = str(checkout)
        if name in REQUIREMENTS:
            variables[f"{name}_PYTHON"] = str(python)
    return variables
