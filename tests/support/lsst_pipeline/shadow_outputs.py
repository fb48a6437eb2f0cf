"""Store the outputs with which ours are compared."""

from lsst.daf.butler import DatasetType


def put_theirs(site, name: str, value: dict, **data_id) -> None:
    kind = DatasetType(name, ["instrument", *data_id], "StructuredDataDict", universe=site.butler.dimensions)
    site.butler.registry.registerDatasetType(kind)
    site.butler.put(value, kind, instrument="LSSTCam", **data_id)
