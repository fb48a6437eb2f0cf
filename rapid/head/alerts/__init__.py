"""Alerting in the leading head: it feeds the rule engine of `rapid.alerts` and stores the resulting alerts."""
