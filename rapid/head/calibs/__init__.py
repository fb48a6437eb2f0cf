"""The leading head's tasks for calibs: building them, and reprocessing earlier images."""
