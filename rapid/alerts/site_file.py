"""Read a site's alerts file, which lists rules and receivers, and merge it with the built-in ("packaged") rules."""

from collections.abc import Iterable
from pathlib import Path
from typing import Annotated, Any

from pydantic import BeforeValidator, Field, ValidationError, ValidationInfo, field_validator

from rapid.alerts.receivers import Receiver, read_receiver
from rapid.alerts.rules import VALUE_SOURCE_FIELDS, AlertRule, sort_by_dependency
from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.known_names import find_misspelled, suggest_names
from rapid.base.text.site_files import read_yaml
from rapid.base.text.validation_errors import describe_file_error, find_line
from rapid.config import locate_setting
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError

PACKAGED_RULES_FILE = Path(__file__).with_name("packaged_rules.yaml")


class AlertFile(FrozenModel):
    """Rules and receivers."""

    alerts: tuple[AlertRule, ...] = ()
    receivers: tuple[Annotated[Receiver, BeforeValidator(read_receiver)], ...] = ()
    max_exposure_age_s: float | None = Field(
        default=3600.0, gt=0, description="Age from which data may count as old and notify nobody [s]; null for never."
    )

    @field_validator("alerts", "receivers", mode="before")
    @classmethod
    def _merge_packaged(cls, entries: Any, info: ValidationInfo) -> Any:
        if isinstance(entries, list) and info.field_name == "alerts" and info.context:
            return [_with_packaged_fields(entry, info.context) for entry in entries]
        return () if entries is None else entries  # all entries may be commented out


def _with_packaged_fields(entry: Any, packaged: dict[str, AlertRule]) -> Any:
    """Complete an entry that does not say where its values come from with the fields of the packaged rule of that name."""
    if not isinstance(entry, dict) or entry.keys() & VALUE_SOURCE_FIELDS:
        return entry
    name = str(entry.get("name"))
    if suggestion := find_misspelled(name, packaged):
        raise ValueError(f"there is no packaged rule {name}; did you mean {suggestion}?")
    if name not in packaged:
        return entry
    return packaged[name].model_dump(exclude_unset=True) | entry


def load_alerts(file: Path | None, *, tolerances: Iterable[AlertRule] = ()) -> AlertFile:
    """Return all rules, the site's own last, and the site's receivers.

    ``tolerances`` are the rules made from the limits on the display's metrics; they count as packaged rules.

    Raises
    ------
    ConfigurationError
        Raised, naming file, line and field, for anything in the file that is not valid.
    """
    packaged = {
        rule.name: rule for rule in (*map(AlertRule.model_validate, read_yaml(PACKAGED_RULES_FILE)), *tolerances)
    }
    if file is None:
        return AlertFile(alerts=tuple(packaged.values()))
    document = read_yaml(file, model=AlertFile, kind="alerts", is_secret=True) or {}
    try:
        site_config = AlertFile.model_validate(document, context=packaged)
    except ValidationError as error:
        location, reason = describe_file_error(error, file, AlertFile)
        raise ConfigurationError(f"{file.name}: {location.replace('.condition', '') or 'document'}", reason) from None

    def make_error(reason: str, *location: str | int) -> ConfigurationError:
        return ConfigurationError(
            f"{file.name}: {'.'.join(map(str, location))}", f"{reason} (line {find_line(file, location)})"
        )

    site_rule_names = {rule.name for rule in site_config.alerts}
    rules = drop_keys(packaged, site_rule_names)
    for index, rule in enumerate(site_config.alerts):
        if rule.name in rules:
            raise make_error(f"{rule.name} is given twice", "alerts", index, "name")
        rules[rule.name] = rule
    acyclic_rule_names = {rule.name for rule in sort_by_dependency(list(rules.values()))}
    for index, rule in enumerate(site_config.alerts):
        if rule.only_while is not None and rule.only_while not in rules:
            raise make_error(
                f"must name another rule{suggest_names(rule.only_while, rules)}", "alerts", index, "only_while"
            )
        if rule.name not in acyclic_rule_names:
            raise make_error(
                "is never met, because the rules wait for each other through `only_while`",
                "alerts",
                index,
                "only_while",
            )
        if rule.only_while is not None and not set(rule.during) & set(rules[rule.only_while].during):
            raise make_error(
                f"is never met: it has no state in common with {rule.only_while}", "alerts", index, "during"
            )
    for index, receiver in enumerate(site_config.receivers):
        if any(other.key == receiver.key for other in site_config.receivers[:index]):
            raise make_error("this address is given twice", "receivers" if "receivers" in document else "tell", index)
    return site_config.model_copy(update={"alerts": tuple(rules.values())})


def add_notified(alert_file: AlertFile, urls: Iterable[str]) -> AlertFile:
    """Add a receiver for each Apprise URL in the setting ``notify``, unless the file has it already.

    Raises
    ------
    ConfigurationError
        Raised for a URL that Apprise does not accept. The error does not quote it.
    """
    receivers = {receiver.key: receiver for receiver in alert_file.receivers}
    for url in urls:
        try:
            receiver = read_receiver({"apprise": url.rstrip(",")})
        except ValueError:
            allowed = "must be a URL that Apprise accepts, such as ntfys://ntfy.sh/TOPIC or tgram://TOKEN/CHAT"
            raise ConfigurationError("notify", allowed + locate_setting("notify")) from None
        receivers.setdefault(receiver.key, receiver)
    return alert_file.model_copy(update={"receivers": tuple(receivers.values())})
