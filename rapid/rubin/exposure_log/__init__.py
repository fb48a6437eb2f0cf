"""Copy the messages of the observatory's exposure log to the summaries."""
