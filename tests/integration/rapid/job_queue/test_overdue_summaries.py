"""A frozen or missing gather is distinguished from a slow one."""

from rapid.board.health import reports
from tests.integration.rapid.job_queue.conftest import make_spec, worker


def test_summaries_are_overdue_only_after_a_wait_and_while_no_gather_works(board, monkeypatch):
    for seq_num in (1, 2):
        board.post(make_spec(seq_num, [0]))
        board.complete(board.claim(worker("w1")), {})
    assert board.execute(reports.read_work).n_overdue_summaries == 0
    monkeypatch.setattr(reports, "OVERDUE_MS", -1000)
    assert board.execute(reports.read_work).n_overdue_summaries == 2
    assert board.next_gather("a gather", timeout_s=1)
    assert board.execute(reports.read_work).n_overdue_summaries == 0
