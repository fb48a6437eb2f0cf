"""SQLite on a network file system causes a warning."""

import pytest
from structlog.testing import capture_logs

from rapid.stores.results import network_folder
from rapid.stores.results.store import open_results


@pytest.mark.parametrize(
    ("kind", "below", "is_reported"),
    [("nfs4", "tmpfs", []), ("ext4", "nfs4", ["nfs4"]), ("ext4", "ext4", []), ("nfs", None, ["nfs"])],
)
def test_a_store_on_a_network_file_system_logs_a_warning(tmp_path, monkeypatch, kind, below, is_reported):
    data = tmp_path / "my data"
    mounts = ["/dev/sda1 / ext4 rw 0 0", f"host:/export {tmp_path} {kind} rw 0 0"]
    if below:
        mounts.append(f"host:/data {str(data).replace(' ', chr(92) + '040')} {below} rw 0 0")
    file = tmp_path / "mounts"
    file.write_text("\n".join(mounts))
    monkeypatch.setattr(network_folder, "MOUNTS_FILE", file)
    with capture_logs() as logs:
        open_results(str(data / "results.sqlite")).close()
    assert [entry["file_system"] for entry in logs if "file_system" in entry] == is_reported
