"""Find changes in long time series of metrics and raise alarms. The stores are in `rapid.stores.trends`."""
