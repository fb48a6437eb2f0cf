"""Rapid Analysis: a verdict on every exposure, seconds after the shutter closes."""

from rapid.base.runtime.former_names import install as _install_former_names
from rapid.base.runtime.offline import install as _keep_astropy_offline

__version__ = "0.4.0"

_install_former_names()
_keep_astropy_offline()
