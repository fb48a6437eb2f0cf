"""Follow which detector RubinTV shows in detail."""

from rapid.base.runtime.outage import Outage
from rapid.coordination.control.store import AsyncControlStore
from rapid.errors import RapidError


class WitnessDetector:
    """Tracks the *witness detector*: the one that RubinTV shows in detail.

    The camera defines a default, which RubinTV's admin page can override.
    """

    def __init__(self, default: int) -> None:
        self.detector = default
        self._default = default

    def __call__(self) -> int:
        """Return the detector."""
        return self.detector

    async def follow(self, store: AsyncControlStore) -> None:
        """Update the detector whenever the control state (the operators' run-time settings) changes, until cancelled."""
        version = 0
        document = None
        outage = Outage("the witness detector cannot be read from the control state", errors=RapidError)
        while True:
            async with outage:
                document = await (store.read() if document is None else store.wait(version, 60.0))
                if document is not None:
                    version = document.version
                    selected = document.state.witness_detector
                    self.detector = self._default if selected is None else selected
