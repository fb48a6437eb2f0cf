"""Write a product's provenance into its FITS header: enough to make it again without the results store."""

import json
from typing import Any, Protocol

from rapid.stores.results.models import Provenance


class Header(Protocol):
    """An astropy header or a dict: a key is assigned a value, or a tuple of a value and its comment."""

    def __setitem__(self, key: str, value: Any, /) -> None: ...


def add_provenance(header: Header, provenance: Provenance) -> None:
    """Add software, pipeline, configuration, calibs and checksums of raws to a header.

    Keys: ``SOFTVER``, ``PIPELINE`` (its version in the comment), ``CONFHASH``, ``RAWSHA``, ``CALIBS`` and ``PAYLOADS``
    (JSON objects). A combined product also gets ``ISHnnnnn``, the checksum of the input exposure in ``INPnnnnn``.
    """
    header["SOFTVER"] = (provenance.software_version, "version of Rapid Analysis")
    header["PIPELINE"] = (provenance.pipeline, f"version {provenance.pipeline_version}")
    header["CONFHASH"] = provenance.config_hash  # 64 characters: a comment would not fit on the card
    header["RAWSHA"] = provenance.raw_sha256
    header["CALIBS"] = json.dumps(provenance.calibs, sort_keys=True)
    header["PAYLOADS"] = json.dumps(provenance.payloads, sort_keys=True)
    for index, exposure_id in enumerate(sorted(provenance.inputs), start=1):
        checksum = provenance.input_sha256.get(str(exposure_id))
        if checksum is not None:
            header[f"ISH{index:05d}"] = checksum
