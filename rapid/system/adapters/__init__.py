"""Connect the system to another one: a database, a web site or a repository of the observatory.

A package registers a subclass of `Adapter` in the entry-point group ``rapid.adapters``. It declares its settings and its
duty, and overrides the methods for the roles in which it has work. Every command imports its module, so that module should
import its libraries only within these methods.
"""

from rapid.config import SettingsGroup
from rapid.system.adapters.adapter import Adapter, CommandOption
from rapid.system.adapters.contexts import LeadingHead, NightSender, PublishContext, Recorder, RoleContext
from rapid.system.adapters.loading import load_adapter

__all__ = [
    "Adapter",
    "CommandOption",
    "LeadingHead",
    "NightSender",
    "PublishContext",
    "Recorder",
    "RoleContext",
    "SettingsGroup",
    "load_adapter",
]
