"""On a terminal, `rapid process` prints a short table of titled numbers with units."""

from rapid.cli.process.table import format_result
from rapid.definitions.metrics import describe
from tests.support.records import make_result

METRICS = {"sky_level_e": 812.345, "psf_fwhm_arcsec": 0.8765, "psf_e1": 0.00002, "transparency": None}


def format_rows(*, verbose: bool = False, **fields) -> list[list[str]]:
    result = make_result(1, 94, metrics=METRICS).model_dump(mode="json")
    document = {"file": "raw.fits", **result, "timings": {"total_s": 0.5}, **fields}
    return [line.split() for line in format_result(document, verbose=verbose).splitlines()[3:]]


def test_the_short_table_has_the_key_numbers_that_were_measured():
    fwhm, sky, footer = format_rows()
    assert fwhm == [*describe("psf_fwhm_arcsec").title.split(), "0.88", "″"]
    assert (round(float(sky[-2])), sky[-1]) == (812, "e⁻")
    assert footer[:3] == ["--verbose", "shows", "1"]


def test_the_verbose_table_has_every_number_with_its_name_and_rounds_none_to_zero():
    rows = format_rows(verbose=True)
    assert [row[-1] for row in rows] == ["psf_fwhm_arcsec", "sky_level_e", "psf_e1"]
    assert float(rows[-1][-2]) == METRICS["psf_e1"]


def test_a_site_sees_all_numbers_of_its_own_pipeline():
    assert format_rows(pipeline="sky", metrics={"psf_e": 0.1, "cloud_flux_adu": 3.0})[-1][:3] == [
        "Cloud",
        "flux",
        "3.000",
    ]
