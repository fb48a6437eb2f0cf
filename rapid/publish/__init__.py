"""Publish results to other systems: RubinTV (web pages), ConsDB (database), Butler repositories and metric stores."""
