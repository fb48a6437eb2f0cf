"""`rapid pipeline`: list the pipelines, or show the steps ("payloads") of one with their settings."""

import json
from typing import Annotated, Any

import typer

from rapid.base.text.tables import format_table
from rapid.cli.options import AsJson
from rapid.cli.output import print_json
from rapid.definitions.pipeline.models import Pipeline, PipelineRegistry
from rapid.definitions.pipeline.store import default_pipeline_registry, load_pipeline


def pipeline(
    name: Annotated[str, typer.Argument(help="Name of a pipeline; lists all by default.")] = "",
    as_json: AsJson = False,
) -> None:
    """Show a pipeline: its payloads and their settings.

    Example: rapid pipeline quicklook
    """
    from rapid.worker.registry import check_pipelines, resolved_hash, resolved_steps

    registry = default_pipeline_registry()
    check_pipelines(registry)
    if not name:
        if as_json:
            print_json([_describe_pipeline(definition, registry) for definition in registry.pipelines])
        else:
            rows = [
                (entry.name, entry.version, ", ".join(step.payload for step in entry.steps), entry.description)
                for entry in registry.pipelines
            ]
            print(*format_table(("Pipeline", "Version", "Payloads", "Description"), rows), sep="\n")
        return
    definition = load_pipeline(name, registry)
    steps = resolved_steps(definition)
    document = {**_describe_pipeline(definition, registry), "config_hash": resolved_hash(definition), "steps": steps}
    if as_json:
        print_json(document)
        return
    print(f"{definition.name} (version {definition.version}): {definition.description}")
    print(
        f"pool {definition.pool}, time limit {definition.time_limit_s:g} s, configuration {document['config_hash'][:12]}"
    )
    inheritance = f", where it extends {definition.extends}" if definition.extends else ""
    print(f"defined in {definition.source.split(':')[0]}{inheritance}")
    for rule in document["rules"]:
        print(f"  for {rule}")
    for step in steps:
        print(f"  {step['payload']} {step['version']}")
        for key, value in step["config"].items():
            print(f"      {key}: {json.dumps(value)}")
    for is_later, title in ((False, "before the verdict"), (True, "after the verdict")):
        if names := [entry.step for entry in definition.gather if entry.after_verdict is is_later]:
            print(f"  focal-plane steps {title}: {', '.join(names)}")
    if (
        definition.afterburner and definition.after
    ):  # It has further steps (the "afterburner") that run later, at low priority.
        payloads = ", ".join(step.payload for step in definition.afterburner)
        run_restriction = ", only in the run prompt" if definition.after_runs == "night" else ""
        print(f"  after the summary, as backlog{run_restriction}: {payloads} (rapid pipeline {definition.after.name})")


def _describe_pipeline(pipeline: Pipeline, registry: PipelineRegistry) -> dict[str, Any]:
    """Return a pipeline as a JSON document, with its file and the rules that select it."""
    rules = [str(rule) for rule in registry.rules if rule.pipeline == pipeline.name]
    return {**pipeline.model_dump(mode="json"), "source": pipeline.source.split(":")[0], "rules": rules}
