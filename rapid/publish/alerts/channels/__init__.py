"""The packaged channels, one in each module. `rapid.stores.alerts.receivers.PACKAGED` lists them."""
