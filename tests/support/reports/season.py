"""Exposures for the report of a season."""

from rapid.judging.verdicts import judge_summary
from tests.support.verdict.reference import make_summary_and_result

DAYS = FIRST, SECOND, THIRD = 20261120, 20261121, 20261122


def expose(results, day_obs, seq_num, target, *, fwhm_arcsec=1.0, loss_mag=0.0):
    summary, result = make_summary_and_result(seq_num, loss_mag=loss_mag, object_name=target, exposure_time_s=60.0)
    for record, ending in ((result, ""), (summary, "_median")):
        record.day_obs, record.exposure = day_obs, day_obs * 100_000 + seq_num
        record.metrics |= {f"psf_fwhm{kind}_arcsec{ending}": fwhm_arcsec for kind in ("", "_zenith")}
    results.put_result(result)
    summary.verdict = judge_summary(summary, results)
    results.put_summary(summary)
