"""Campaigns, which reprocess whole nights, and the search for exposures without results."""
