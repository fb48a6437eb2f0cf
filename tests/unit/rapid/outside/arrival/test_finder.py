"""The search for raws meets folders that change while it lists them."""

from rapid.outside.arrival.finder import ListingIntervals, RawFileFinder


def test_a_disk_mounted_between_listing_and_check_is_searched(tmp_path):
    disk, raws = tmp_path / "disk", tmp_path / "raws"
    raws.mkdir()
    (raws / "link").symlink_to(disk)
    finder = RawFileFinder(str(raws), None, ListingIntervals(changed_s=3600.0, full_s=3600.0), on_found=lambda: None)
    listed = next(finder._tree)
    assert listed == f"{raws}/link"
    disk.mkdir()
    name = "MC_O_20261120_000001_R22_S11.fits"
    (disk / name).write_bytes(b"")
    assert not finder._find_change(listed)
    finder._step()
    assert finder.take(10) == [f"{raws}/link/{name}"]
