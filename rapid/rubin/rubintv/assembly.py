"""Assemble the parts that fill RubinTV's bucket, for the publish role and for past nights."""

import asyncio
from collections.abc import Iterator
from functools import partial
from typing import Any

from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError
from rapid.publish.destinations import Mirror, RowSink
from rapid.publish.outbox import Outbox
from rapid.rubin.rubintv.adapter import RubinTVSettings
from rapid.rubin.rubintv.bucket_copy import BucketCopy
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.mirror import RubinTVMirror
from rapid.rubin.rubintv.publisher import BucketDestination, RubinTVPublisher
from rapid.rubin.rubintv.witness import WitnessDetector
from rapid.stores.products.s3 import client_for, is_s3_uri, parse_store_url
from rapid.stores.products.store import open_products
from rapid.stores.results.store import ResultsStore
from rapid.system.adapters import NightSender, PublishContext
from rapid.system.role_settings import RoleSettings

NIGHT_PAGE = "/night?day_obs={day_obs}"


def make_mirrors(
    settings: RoleSettings,
    config: RubinTVSettings,
    context: PublishContext,
    *,
    outbox_class: type[Outbox] = Outbox,
    **mirror_options: Any,
) -> list[Mirror | RowSink]:
    """Return what keeps the bucket up to date, followed by its copy if there is one."""
    options: dict[str, Any] = {
        "max_age_s": settings.publish_max_age_s,
        "metrics": context.report.metrics,
        "may_send": context.is_active,
    }
    outbox = outbox_class(BucketDestination(open_products(config.publish_rubintv)), **options)
    witness = WitnessDetector(context.camera.witness_detector)
    mirror = RubinTVMirror(
        _make_publisher(settings, config, context.camera, context.results, outbox, witness),
        outbox,
        context,
        witness=witness,
        n_nights=settings.publish_nights,
        report_s=config.publish_report_interval_s,
        cluster_s=1.0 if config.publish_cluster else None,
        **mirror_options,
    )
    return [mirror, *_make_copies(config, outbox, **options)]


def make_night_senders(
    settings: RoleSettings, config: RubinTVSettings, camera: Camera, results: ResultsStore
) -> list[NightSender]:
    """Return the sender of past nights to the bucket, followed by that of its copy if there is one."""
    outbox = Outbox(BucketDestination(open_products(config.publish_rubintv)), max_age_s=settings.publish_max_age_s)
    publisher = _make_publisher(settings, config, camera, results, outbox, WitnessDetector(camera.witness_detector))
    copies = _make_copies(config, outbox, max_age_s=settings.publish_max_age_s)
    return [NightSender(outbox, partial(_offer_night, publisher, results)), *map(NightSender, copies)]


def _make_publisher(
    settings: RoleSettings,
    config: RubinTVSettings,
    camera: Camera,
    results: ResultsStore,
    outbox: Outbox,
    witness: WitnessDetector,
) -> RubinTVPublisher:
    links = {}
    if settings.publish_display_url:
        links["This night on our own display"] = settings.publish_display_url.rstrip("/") + NIGHT_PAGE
    return RubinTVPublisher(
        load_catalogue(camera.name, config.publish_channels),
        camera,
        results,
        open_products(settings.products),
        open_products(config.publish_rubintv),
        outbox,
        witness=witness,
        links=links,
        rubintv_version=config.publish_rubintv_version,
    )


def _make_copies(config: RubinTVSettings, first_outbox: Outbox, **outbox: Any) -> Iterator[BucketCopy]:
    if not config.publish_rubintv_copy:
        return
    first, second = open_products(config.publish_rubintv), open_products(config.publish_rubintv_copy)
    if is_s3_uri(config.publish_rubintv_copy):
        try:
            client_for(parse_store_url(config.publish_rubintv_copy))
        except ConfigurationError as error:
            raise ConfigurationError("publish_rubintv_copy", error.reason) from error
    yield BucketCopy(first_outbox, first, second, **outbox)


async def _offer_night(rubintv: RubinTVPublisher, results: ResultsStore, day_obs: int) -> set[int]:
    """Queue the parts of a night that the bucket lacks, and return the ids of the night's exposures."""
    rubintv.set_known_objects(await asyncio.to_thread(rubintv.list_objects, day_obs))
    summaries = await asyncio.to_thread(results.summaries, rubintv.camera.name, day_obs=day_obs, limit=None)
    for summary in summaries:
        rubintv.put(summary, day_obs=day_obs)
    rubintv.offer_report(day_obs, is_over=True, last_frame=await asyncio.to_thread(rubintv.last_frame, day_obs))
    return {summary.exposure for summary in summaries}
