"""Convert the records of requests. Versions up to 0.9.0 packed their newer fields as JSON into the field ``outside``."""

import json

from rapid.stores.results.migrations.progress import Document
from rapid.stores.results.migrations.verdicts import convert_verdict_in


def convert_request(stored: Document) -> Document:
    """Return the record of a request with every field in its place. A record in that form is returned unchanged."""
    outside = dict(stored.get("outside", {}))
    request: Document = stored | json.loads(outside.pop("packed", "{}"))
    additions = json.loads(outside.pop("exposure_additions", "[]"))
    request["outside"] = outside
    if answer := request.get("answer"):
        exposures = list(map(convert_verdict_in, answer.get("exposures", ())))
        if additions:
            exposures = [exposure | added for exposure, added in zip(exposures, additions, strict=True)]
        request["answer"] = answer | {"exposures": exposures}
    return request
