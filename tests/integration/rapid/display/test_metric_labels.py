"""The pages give every metric the same title and unit as the Python code does."""

from rapid.definitions.metrics import describe, metric_catalogue

METRIC_NAME_TEMPLATES = ("{}", "{}_median", "{}_scatter", "{}_total", "n_detectors_{}", "{}_error", "{}_max_median")
NOT_LISTED = (
    "cloud_flux_adu",
    "n_clouds",
    "cloud",
    "cloud_c",
    "z17_um",
    "z17_error_um",
    "mount_azimuth_peak_arcsec",
    "lsst_a_b_cpu_s",
)
LABELS_SCRIPT = """async (names) => {
  const { quantityOf } = await import("/static/js/shared/quantities.js");
  const camera = await (await fetch("/api/camera")).json();
  return names.map((name) => quantityOf(name, camera)).map((one) => [one.key, one.title, one.unit, one.decimals, one.nominal ?? null]);
}"""


def test_pages_label_metrics_as_the_catalogue_does(empty_display, open_page):
    listed = [name for name in metric_catalogue() if "*" not in name]
    names = [form.format(name) for name in (*listed, *NOT_LISTED) for form in METRIC_NAME_TEMPLATES]
    said = [(name, describe(name)) for name in names]
    expected = [[name, fields.title, fields.symbol, fields.decimals, fields.around] for name, fields in said]
    shown = open_page(f"{empty_display}/").evaluate(LABELS_SCRIPT, names)
    assert [pair for pair in zip(shown, expected, strict=True) if pair[0] != pair[1]] == []
