"""The leading head's tasks for calibs (master biases, darks, flats): building them, and reprocessing earlier images."""
