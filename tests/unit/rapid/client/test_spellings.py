"""A request may use the observatory's names."""

import pytest

from rapid.client import make_spec
from rapid.errors import BadRequestError

NAME = "CC_O_20260614_000001"
ID = 2026061400001


@pytest.mark.parametrize(
    ("theirs", "ours"),
    [
        ({"exposures": NAME}, {"exposures": ID}),
        ({"exposures": [NAME, "CC_S_20240321_000720"]}, {"exposures": [ID, 7024032100720]}),
        ({"sequence": NAME}, {"sequence": ID}),
        ({"affected": {"exposure": NAME}}, {"affected": {"exposure": ID}}),
        ({"next": {"n": 1, "image_type": "BIAS"}}, {"next": {"n": 1, "image_type": "bias"}}),
        ({"group": {"group_id": "A", "image_type": "OBJECT"}}, {"group": {"group_id": "A", "image_type": "science"}}),
        ({"next": 3, "pipeline": "verifyDark"}, {"next": 3, "pipeline": "dark"}),
        ({"next": 3, "pipeline": "FLAT"}, {"next": 3, "pipeline": "flat"}),
        ({"next": 3, "pipeline": "cpBias"}, {"next": 3, "combine": "build_bias"}),
        ({"next": 8, "combine": "cpLinearizer"}, {"next": 8, "combine": "build_linearity"}),
    ],
)
def test_both_spellings_give_the_same_request(theirs, ours):
    assert make_spec(client_key="a", **theirs) == make_spec(client_key="a", **ours)


@pytest.mark.parametrize(
    ("fields", "named"),
    [
        ({"exposures": "CC_O_20260614_100001"}, "select.exposures"),
        ({"next": {"n": 1, "image_type": "BAIS"}}, "select.next.image_type"),
        ({"next": 3, "pipeline": "cpBias", "combine": "focus_sweep"}, "pipeline"),
    ],
)
def test_a_wrong_name_is_refused_with_its_field(fields, named):
    with pytest.raises(BadRequestError, match=named):
        make_spec(**fields)
