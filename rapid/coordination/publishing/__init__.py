"""The status of the publishing of results to external systems, as the web display shows it."""
