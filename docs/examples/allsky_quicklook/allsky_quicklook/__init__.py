"""An all-sky camera in Rapid Analysis. Each exposure is one fish-eye JPEG instead of a mosaic of CCDs."""
