"""Add physical faults, such as defocus or cloud, to the pixels of recorded raws."""
