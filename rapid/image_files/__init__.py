"""Read the structure of FITS, XISF and compressed files: their headers, and where their pixels are."""
