"""The API behind the Calibrations page: verification results, master calibs, and exposures excluded from making them."""
