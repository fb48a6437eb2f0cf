"""Ingest files of any kind into a Butler repository (the Rubin Observatory's data store), by observing day and group."""

from dataclasses import dataclass

from rapid.rubin.butler.lazy_import import daf_butler
from rapid.rubin.butler.raws import TransferMode
from rapid.rubin.butler.records import MAX_NAME_LENGTH
from rapid.rubin.butler.repository import Repository, convert_transient_errors, day_span
from rapid.rubin.butler.uris import to_butler


@dataclass(frozen=True)
class PlainFile:
    """A file to ingest.

    Attributes
    ----------
    group
        The value of the Butler dimension ``group``, which distinguishes files of the same type and day.
        run
            Name of the Butler's RUN collection.
    """

    uri: str
    dataset_type: str
    storage_class: str
    formatter: str
    run: str
    day_obs: int
    group: str


def ingest_file(repository: Repository, file: PlainFile, *, transfer: TransferMode = TransferMode.DIRECT) -> bool:
    """Ingest a file; return whether it is new. A file that is there already counts as success.

    Raises
    ------
    StoreError
        Raised if the repository is unavailable.
    FileNotFoundError
        Raised if the file is gone.
    Exception
        Raised by the Butler if it refuses the file.
    """
    butler, camera = repository.butler, repository.camera.name
    dataset_type = repository.dataset_type(file.dataset_type, ("instrument", "day_obs", "group"), file.storage_class)
    # Keep the end of a long name, because the names of different files usually share their beginning.
    data_id = {"instrument": camera, "day_obs": file.day_obs, "group": file.group[-MAX_NAME_LENGTH:]}
    ref = repository.ref(dataset_type, data_id, file.run)
    with convert_transient_errors():
        repository.register_run(file.run)
        is_new = not butler._datastore.knows(ref)  # the public equivalent would access the file
        registry = butler.registry
        registry.insertDimensionData(
            "day_obs",
            {"instrument": camera, "id": file.day_obs, "timespan": day_span(file.day_obs)},
            skip_existing=True,
        )
        registry.insertDimensionData("group", {"instrument": camera, "name": data_id["group"]}, skip_existing=True)
        dataset = daf_butler().FileDataset(path=to_butler(file.uri), refs=[ref], formatter=file.formatter or None)
        butler.ingest(dataset, transfer=transfer.value, skip_existing=True)
    return is_new
