"""The control state: the settings with which operators decide how the next exposures are processed."""
