"""The words in which `rapid status` describes the states of detectors."""

_LABELS = {"finished": "processed", "waiting": "not arrived yet", "superseded": "in the backlog"}


def label_detector_state(state: str) -> str:
    """Return the label of a detector state. States whose names in the API explain themselves keep them."""
    return _LABELS.get(state, state)
