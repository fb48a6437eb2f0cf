"""Detect the arrival of raw files: find complete, readable raws in a watched directory or an S3 bucket."""
