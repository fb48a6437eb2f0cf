"""No exposure loses a result, and every lost CCD is reported, whatever the order of the events."""

import pytest

from tests.chaos.corrections import CorrectionNight
from tests.chaos.histories import NUMBERINGS, HistoryNight
from tests.chaos.losses import LossNight
from tests.support.s3 import serve_s3


@pytest.mark.slow("starts all roles, and waits for late raws")
@pytest.mark.parametrize("seed", [1, 2])
def test_lost_raws_late_calibs_patterns_and_failures_lose_and_hide_nothing(tmp_path, monkeypatch, seed):
    LossNight(tmp_path, monkeypatch, seed=seed).play()


@pytest.mark.slow("starts all roles, and waits for a master and for raws that return")
@pytest.mark.parametrize(("seed", "numbering"), list(enumerate(NUMBERINGS)))
def test_every_history_of_files_ends_with_the_grades_of_the_images_that_were_taken(tmp_path, seed, numbering):
    HistoryNight(tmp_path, numbering, seed=seed).play()


@pytest.mark.slow("starts all roles twice, and waits for masters after each correction")
@pytest.mark.parametrize("seed", [0, 1])
def test_corrected_and_late_raws_end_with_the_grades_masters_and_keepers_of_the_final_files(tmp_path, seed):
    CorrectionNight(tmp_path, seed=seed).play()


@pytest.mark.slow("starts all roles twice, and waits for listings and masters after each correction")
def test_corrections_in_a_bucket_end_like_those_in_a_folder(tmp_path):
    with serve_s3() as s3:
        CorrectionNight(tmp_path, seed=2, s3=s3).play()


@pytest.mark.slow("starts all roles, and waits for two rounds of masters")
def test_a_correction_overrules_no_person_and_an_archive_withdraws_no_master(tmp_path):
    CorrectionNight(tmp_path, seed=0).play_with_decisions()
