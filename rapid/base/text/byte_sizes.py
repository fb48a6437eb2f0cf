"""Format numbers of bytes."""


def format_size(size_bytes: float) -> str:
    """Return a size in decimal units.

    Examples
    --------
    >>> [format_size(size) for size in (0, 999_900, 1_260_000, 4.2e12)]
    ['0 B', '1.0 MB', '1.3 MB', '4.2 TB']
    """
    unit = "B"
    for larger_unit in ("kB", "MB", "GB", "TB"):
        if size_bytes >= 999.5:
            size_bytes, unit = size_bytes / 1000, larger_unit
    return f"{size_bytes:.{int(unit != 'B' and size_bytes < 9.95)}f} {unit}"
