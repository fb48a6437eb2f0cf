"""What other programs need of the ingest role: its rules for files, and its messages in Redis."""
