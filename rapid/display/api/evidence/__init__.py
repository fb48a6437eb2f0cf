"""Evidence for an exposure's verdict: star cutouts, maps of the field, and outlines of faulty CCDs and amplifiers."""
