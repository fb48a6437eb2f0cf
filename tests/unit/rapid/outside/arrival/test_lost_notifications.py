"""Raws that listings find first show whether a bucket's notifications are lost, late, or back."""

from rapid.outside.arrival.lost_notifications import MAX_DELAY_S, MAX_REMEMBERED_RAWS, RECOVERY_S, UnannouncedRaws
from tests.support.raws import raw_name


def test_a_notification_that_a_listing_has_overtaken_is_not_lost():
    raws = UnannouncedRaws()
    raws.add_listed(raw_name(1), 0.0)
    assert raws.count_exposures(1.0) == 0
    raws.add_announced([raw_name(1)], 1.0)
    assert not raws


def test_lost_notifications_are_counted_by_exposure_for_as_long_as_none_arrives():
    raws = UnannouncedRaws()
    for key in (raw_name(1), raw_name(1, "R22_S12"), raw_name(2), "m31.fits"):
        raws.add_listed(key, 0.0)
    assert raws.count_exposures(MAX_DELAY_S) == raws.count_exposures(100 * RECOVERY_S) == 3


def test_a_loss_is_forgotten_only_when_notifications_have_arrived_for_a_while():
    raws = UnannouncedRaws()
    raws.add_listed(raw_name(1), 0.0)
    raws.add_announced([raw_name(2)], RECOVERY_S / 2)
    assert raws
    raws.add_announced([raw_name(3)], RECOVERY_S)
    assert not raws


def test_a_long_outage_takes_bounded_memory():
    raws = UnannouncedRaws()
    for seq_num in range(MAX_REMEMBERED_RAWS + 10):
        raws.add_listed(raw_name(seq_num), 0.0)
    assert len(raws) == MAX_REMEMBERED_RAWS
