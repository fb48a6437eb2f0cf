"""Announcements of upcoming exposures (Rubin's ``nextVisit`` events). Rapid Analysis also works without them."""
