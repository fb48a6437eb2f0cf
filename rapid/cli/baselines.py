"""`rapid baselines`: show what the verdict has learned, forget a field or a night, and undo that."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.base.text.tables import format_table
from rapid.cli.exposure_names import resolve_exposures
from rapid.cli.options import AsJson, read_day
from rapid.cli.output import print_json, print_result
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import DataStores, LiveStores, whoami
from rapid.errors import NotFoundError
from rapid.stores.results.learned_models import Learned, LearnedConfiguration
from rapid.stores.results.observer_input import ForgettingStore

baselines_app = CommandGroup("Show what the verdict has learned; forget a field or a night.")


@baselines_app.command("show")
def show(
    stores: DataStores,
    target: Annotated[str, typer.Option(help="List only the fields of these targets, such as 'M 13|m92'.")] = "",
    as_json: AsJson = False,
) -> None:
    """Print the usual values of each filter, the clear level of each field, and what has been forgotten.

    Example: rapid baselines show --target M13
    """
    from rapid.stores.results.learned import LearnedStore

    learned = LearnedStore(stores.results.engine, stores.camera.name).read(target=target)
    print_result(learned, "\n\n".join(_format_sections(learned, target)), as_json=as_json)


@baselines_app.command("forget")
def forget(
    stores: LiveStores,
    field: Annotated[str | None, typer.Option(help="Name of a target, or one exposure of the field.")] = None,
    night: Annotated[
        int | None, typer.Option(parser=read_day, metavar="DAY_OBS", help="An observing day, such as 20261120.")
    ] = None,
    reason: Annotated[str, typer.Option(help="Reason; it is recorded with your name.")] = "",
    as_json: AsJson = False,
) -> None:
    """Forget the usual values learned from a field or a night. Nothing is deleted.

    Example: rapid baselines forget --field M13 --reason 'stuck filter wheel'
    """
    from rapid.stores.results.learned import LearnedStore

    if (field is None) == (night is None):
        raise typer.BadParameter("give either --field or --night")
    store = LearnedStore(stores.results.engine, stores.camera.name)
    if night is not None:
        entry = store.forget_night(night, author=whoami(), now=stores.now, reason=reason)
    else:
        forget_field = partial(store.forget_field, author=whoami(), now=stores.now, reason=reason)
        try:
            entry = forget_field(field or "")
        except NotFoundError:  # A target's name comes first, because a file may be named after it.
            entry = forget_field(resolve_exposures([field or ""], stores)[0])
    stores.notify("log_changed", what="baselines")
    if as_json:
        print_json(entry)
        return
    print(f"Forgot {pluralize(entry.n_exposures, 'exposure')} of the {one_line(entry.subject)}.")
    print(f"To undo this: rapid baselines undo {entry.id}")


@baselines_app.command("undo")
def undo(
    stores: LiveStores,
    number: Annotated[int, typer.Argument(min=1, max=2**53, help="The id that `rapid baselines show` lists.")],
    as_json: AsJson = False,
) -> None:
    """Learn from a forgotten field or night again.

    Example: rapid baselines undo 1
    """
    entry = ForgettingStore(stores.results.engine).undo(stores.camera.name, number, by=whoami(), now=stores.now)
    stores.notify("log_changed", what="baselines")
    print_result(
        entry, f"Restored {pluralize(entry.n_exposures, 'exposure')} of the {one_line(entry.subject)}.", as_json=as_json
    )


def _format_sections(learned: Learned, target: str) -> Iterator[str]:
    if not learned.configurations:
        yield f"The verdict has no baselines for {learned.camera}. It learns them from exposures of the sky."
    else:
        has_several_pipelines = len({row.pipeline for row in learned.configurations}) > 1
        yield _format_table(
            ("filter", "FWHM", "ellipticity", "clear sky", "learned from", "known faulty amplifiers"),
            [_format_configuration(row, with_pipeline=has_several_pipelines) for row in learned.configurations],
        )
    if learned.fields:
        rows = [
            (
                row.target or "-",
                _name_configuration(row.physical_filter, row.readout_mode),
                row.reference,
                row.n_exposures,
                row.last_day_obs,
                "-"
                if row.clear_dimming_mag is None
                else f"{row.clear_dimming_mag:+z.2f} mag from the reference, in {pluralize(row.n_clear, 'exposure')}",
            )
            for row in learned.fields
        ]
        more = "\nOlder fields are left out; select them with --target." if learned.has_more_fields else ""
        yield _format_table(("field", "filter", "reference", "exposures", "last night", "clear sky"), rows) + more
    elif target:
        yield f"No field has a target with {target!r} in its name."
    if learned.nights:
        nights = [(row.day_obs, row.n_exposures, row.n_ignored) for row in learned.nights]
        yield _format_table(("night", "exposures", "ignored"), nights)
    if learned.forgotten:
        entries = [
            (
                entry.id,
                entry.subject,
                entry.n_exposures,
                f"{entry.author} {entry.created_at:%Y-%m-%d %H:%M}",
                f"{entry.ended_by} {entry.ended_at:%Y-%m-%d %H:%M}" if entry.ended_at else "-",
                entry.reason,
            )
            for entry in learned.forgotten
        ]
        yield _format_table(("id", "forgotten", "exposures", "by (UTC)", "undone", "reason"), entries)


def _format_configuration(row: LearnedConfiguration, *, with_pipeline: bool) -> tuple[str, ...]:
    sources = f"{pluralize(row.n_exposures, 'exposure')} in {pluralize(row.n_nights, 'night')}"
    return (
        _name_configuration(row.physical_filter, row.readout_mode) + (f" ({row.pipeline})" if with_pipeline else ""),
        "-" if row.fwhm is None else f"{row.fwhm:.2f} {row.fwhm_unit}",
        "-" if row.ellipticity is None else f"{row.ellipticity:.2f}",
        "-" if row.clear_dimming_mag is None else f"{row.clear_dimming_mag:+z.2f} mag",
        sources + (", and other filters" if row.is_pooled else ""),
        " ".join(row.faulty_amplifiers) or "none",
    )


def _name_configuration(physical_filter: str, readout_mode: str) -> str:
    return f"{physical_filter or 'no filter'} {readout_mode}".strip()


def _format_table(headings: Sequence[str], rows: Sequence[Sequence[object]]) -> str:
    return "\n".join(format_table(headings, rows))
