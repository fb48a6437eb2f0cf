"""The alert bar on every page: it appears with a problem, one click acknowledges it, and it disappears when resolved."""

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect
from pydantic import SecretStr

from rapid.client.alerts import AlertClient
from rapid.errors import RefusedError
from rapid.stores.alerts.models import Severity
from tests.support.display.alert_bar import BAD, raise_alerts
from tests.support.display.sample_night import write_sample_night, write_summary
from tests.support.display.stage import DAY_OBS, TOKEN, Stage, make_jpeg

pytestmark = pytest.mark.browser


def sign_in(page) -> None:
    page.locator("#token-name").fill("Ann")
    page.locator("#token").fill(TOKEN)
    page.locator("#token").press("Enter")


def test_an_alert_appears_on_every_page_and_is_acknowledged_by_name(open_page, stage: Stage, serve):
    write_sample_night(stage)
    stage.products.put("LSSTComCam/mosaic.jpg", make_jpeg(1), content_type="image/jpeg")
    write_summary(stage, 13, products={"mosaic": "LSSTComCam/mosaic.jpg"})
    url = serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))
    page = open_page(f"{url}/now", may_complain=True)  # The browser logs the 401 that prompts for the token.
    bar = page.locator("#alerts")
    expect(bar).to_be_hidden()
    raise_alerts(stage, BAD)
    expect(bar).to_contain_text("SeriousPoor exposuresAcknowledge")  # The banner tells the rest.
    page.goto(f"{url}/cluster")
    expect(bar).to_contain_text("Serious3 exposures in a row are not good. <b>Acknowledge")
    page.get_by_role("button", name="Acknowledge").click()
    sign_in(page)
    expect(bar).to_contain_text("acknowledged by Ann")
    bar.get_by_role("link", name="Details").click()
    expect(page.locator("#picture img")).not_to_have_js_property("naturalWidth", 0)
    expect(page.locator("#sentence")).to_contain_text("3 exposures in a row are not good")
    assert Axe().run(page).response["violations"] == []
    raise_alerts(stage)
    expect(page.locator("#alerts")).to_be_hidden()
    for path in (f"exposure/{BAD.exposure_id}", f"night/{DAY_OBS}/alerts", f"night/{DAY_OBS}/report"):
        page.goto(f"{url}/{path}")
        expect(page.locator("main")).to_contain_text(BAD.text)
    assert page.goto(f"{url}/alerts/99").status == 404


def test_a_new_alert_is_spoken_and_notified_once(open_page, stage: Stage, serve):
    # A page is silent about the alerts that it finds when it loads. This one shows when it has done so.
    raise_alerts(stage, BAD.model_copy(update={"key": "earlier"}))
    page = open_page(f"{serve(stage.settings)}/alerts")
    expect(page.locator("#alerts")).to_be_visible()
    raise_alerts(stage)
    expect(page.locator("#list")).to_have_text("No alert is firing.")
    page.evaluate("""() => {
        const note = (text) => { document.body.dataset.calls = (document.body.dataset.calls ?? "") + text + "|"; };
        speechSynthesis.speak = (words) => note(words.text);
        document.hasFocus = () => false;
        window.Notification = class { static permission = "granted"; constructor(title) { note(title); } };
    }""")
    page.locator("#list").click()
    page.locator("#sound").select_option("words")
    calls = "Alerts sound like this.|"
    expect(page.locator("body")).to_have_attribute("data-calls", calls)
    for severity in (Severity.WARNING, Severity.SERIOUS):
        raise_alerts(stage, BAD.model_copy(update={"severity": severity, "text": "000003: Bad: 1.06″."}))
        calls += f"{stage.camera.name}: {severity}|3: Bad: 1.06 arcseconds.|"
        expect(page.locator("body")).to_have_attribute("data-calls", calls)
        raise_alerts(stage, BAD.model_copy(update={"severity": severity, "text": "Other words."}))
        expect(page.locator("#list")).to_contain_text("Other words.")
        expect(page.locator("#alerts")).not_to_contain_text("Other words.")
    assert Axe().run(page).response["violations"] == []
    raise_alerts(stage)
    expect(page.locator("#alerts")).to_be_hidden()


def test_the_night_is_paused_and_an_alert_is_silenced_on_the_page_and_by_a_script(open_page, stage: Stage, serve):
    url = serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))
    raise_alerts(stage, BAD)
    page, script = open_page(f"{url}/alerts", may_complain=True), AlertClient(url, token=TOKEN, by="dôme")
    page.get_by_role("button", name="Pause / End night").click()
    page.get_by_label("Reason").fill("Humid <b>")
    page.get_by_role("button", name="Pause night").click()
    sign_in(page)
    expect(page.locator("#counts")).to_contain_text("Humid <b>")
    assert script.night_state()["state"] == "paused"
    assert script.end_night()["by"].startswith("dôme")
    expect(page.locator("#night-state")).to_contain_text("Night ended")

    page.locator("#list").get_by_role("button", name="Silence").click()
    page.get_by_label("Reason").fill("Known")
    page.get_by_role("dialog").get_by_role("button", name="Silence").click()
    expect(page.locator("#alerts")).to_be_hidden()
    expect(page.locator("#list")).to_contain_text("silenced by Ann")
    assert Axe().run(page).response["violations"] == []
    page.get_by_role("button", name="End silence").click()
    expect(page.locator("#alerts")).to_be_visible()

    (alert,) = script.firing()
    script.silence(alert["id"], duration_s=600, reason="From a script")
    expect(page.locator("#silences")).to_contain_text("From a script")
    with pytest.raises(RefusedError, match="token"):
        AlertClient(url).resume_night()


def test_a_page_does_not_say_no_alerts_while_no_head_can_raise_one(open_page, stage: Stage, serve):
    page = open_page(f"{serve(stage.settings)}/now")
    wait_for_text = (
        "(text) => getComputedStyle(document.querySelector('.alert-place'), '::before').content.includes(text)"
    )
    page.wait_for_function(wait_for_text, arg="No head works")
    stage.pretend_to_run()
    page.wait_for_function(wait_for_text, arg="No alerts")
