"""The built-in notification channels, one in each module. `rapid.alerts.receivers.BUILT_IN_CHANNELS` lists them."""
