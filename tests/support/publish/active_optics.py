"""Wavefront results for the active optics, and their Zernike terms."""

from lsst.daf.butler import Butler

from payloads.focus.joint_documents import NOLL_INDICES, JointReport, SiteWavefront
from tests.support.publish.aos_repository import CHAIN, AosRepository

VISIT = 2026112000007
SUMMIT_TERMS = [*range(4, 20), 22, 23, 24, 25, 26]
CORNERS = {"R00": (-1.19, -1.19), "R04": (-1.19, 1.19), "R40": (1.19, -1.19), "R44": (1.19, 1.19)}


def make_report(z4_um: float = 0.5, sites: dict[str, tuple[float, float]] = CORNERS) -> JointReport:
    """Return a wavefront whose Z5 is a tenth of the site's index."""
    fixed = {
        "n_pairs": 2,
        "errors_um": [0.01] * len(NOLL_INDICES),
        "chi2_per_dof": 1.0,
        "blur_arcsec": 0.8,
        "aberration_fwhm_arcsec": 0.4,
    }
    wavefronts = [
        SiteWavefront(name=name, thx_deg=x, thy_deg=y, zernikes_um=[z4_um, 0.1 * index] + [0.0] * 21, **fixed)
        for index, (name, (x, y)) in enumerate(sites.items())
    ]
    return JointReport(optics="LSSTCam", band="r", sites=wavefronts, field=None, n_pairs=8, n_pairs_possible=8)


def read_um(
    repository: AosRepository, columns: str = "deviation_columns", visit: int = VISIT, terms: list[int] = SUMMIT_TERMS
) -> dict[int, list[float]]:
    with Butler.from_config(repository.root, collections=[CHAIN], instrument="LSSTCam") as butler:
        values = {}
        for ref in butler.query_datasets("zernikes", where=f"visit in ({visit})", explain=False):
            table = butler.get("zernikes", dataId=ref.dataId)
            assert table.meta["noll_indices"] == list(terms)
            if not len(table):  # MTAOS does not count it
                values[ref.dataId["detector"]] = []
                continue
            average = table[table["label"] == "average"][0]
            values[ref.dataId["detector"]] = [average[name].to_value("um") for name in table.meta[columns]]
            assert not butler.exists("donutStampsIntra", data_id=ref.dataId)
            assert butler.exists("donutStamps", data_id=ref.dataId)
        return values
