"""A simulated week with weather closures, restarts and five injected faults gives five alerts.

The verdicts are generated, not measured from pixels. The rules, the stores, the sender and its HTTP requests are real.
"""

import random
from datetime import timedelta

from tests.support.alerts.receivers import START, make_verdict
from tests.support.alerts.services import PagerDuty, serve_web
from tests.support.alerts.site import FRAMES, Site

KNOWN_DEAD, NEWLY_DEAD = "R22_S11 C07", "R22_S11 C00"


class Week:
    """Nights with ordinary seeing, on a camera that has had a dead amplifier all along."""

    def __init__(self, site: Site, start_publisher) -> None:
        self.site, self._start_publisher = site, start_publisher
        self.dead = (KNOWN_DEAD,)
        self._random = random.Random(1)
        self.restart()

    def restart(self) -> None:
        send = self._start_publisher()
        self.site.after_change = lambda: send(self.site.now)
        send(self.site.now)
        self.site.restart()

    def observe(self, frames: str = "", *, n_ordinary: int = 6, **changes) -> None:
        """Take some exposures, then ordinary ones of which a third are only usable."""
        for letter in frames + "".join(self._random.choices("..s", k=n_ordinary)):
            verdict = make_verdict(*FRAMES[letter])
            if letter in "CF":
                self.site.expose(make_verdict("b", is_provisional=True), **changes)
            causes = verdict.causes + make_verdict("g", "dead_amps", components=self.dead).causes
            self.site.expose(verdict.model_copy(update={"causes": causes}), is_again=letter in "CF", **changes)

    def close_for_weather(self, minutes: int) -> None:
        self.site.set_night("paused")
        self.site.wait(minutes / 2)
        self.restart()
        self.site.wait(minutes / 2)

    def next_night(self) -> None:
        """End the night hours before dawn."""
        self.site.set_night("ended")
        self.site.wait(30)
        self.site.now = START + timedelta(days=(self.site.now - START).days + 1)
        self.site.wait(1)
        self.observe()


def test_five_faults_give_five_alerts(results, read, start_publisher):
    with serve_web(pager := PagerDuty()) as web:
        site = Site(results, read("").alerts, cadence_s=120)
        week = Week(site, lambda: start_publisher(f"{{pagerduty: {'k' * 32}, url: '{web.url}'}}"))
        week.observe()
        week.close_for_weather(90)
        week.observe()

        week.next_night()
        week.observe("cCc.CN", n_ordinary=0)  # fault 1: cloud that comes and goes
        week.restart()
        week.observe("Cc.c.C")
        week.close_for_weather(40)

        week.next_night()
        week.observe("FFF", n_ordinary=0)  # fault 2: defocus, then a focus sweep
        week.observe("F..F", n_ordinary=0, image_type="focus")
        assert site.list_alerts()[-1].is_open
        week.observe()

        week.next_night()
        week.dead += (NEWLY_DEAD,)  # fault 3: an amplifier dies, and stays dead
        week.observe()
        week.restart()
        week.observe()

        week.next_night()
        week.close_for_weather(120)
        week.observe("T.t...T......T.T")  # fault 4: the mount trails a frame now and then

        week.next_night()
        site.wait(10)  # fault 5: the camera stops
        week.restart()
        site.wait(10)
        week.observe()

        week.next_night()
        week.restart()
        week.observe(n_ordinary=20)
        site.set_night("ended")
        site.wait(30)

    assert [(alert.problem.key.partition(": 2025")[0], alert.is_open) for alert in site.list_alerts()] == [
        ("exposures: transparency", False),
        ("exposures: image_quality", False),
        ("dead_amplifier", False),
        ("exposures: tracking", False),
        ("no_image", False),
    ]
    # An alert that becomes more severe pages again, under its key with the severity as a suffix.
    assert (len({key.partition("-")[0] for key in pager.incidents}), set(pager.incidents.values())) == (5, {"resolve"})
