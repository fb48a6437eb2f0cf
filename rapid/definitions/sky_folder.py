"""The folder in which an installation keeps what it has learned about the sky: Gaia stars and camera orientations."""

SKY_FOLDER = "sky"
"""Its name within the data folder."""

GAIA_FOLDER = "gaia"
"""The catalogue of Gaia stars within it."""

SKY_FOLDER_VARIABLE = "RAPID_WORKER_SKY_FOLDER"
"""Environment variable through which a worker names it to its payloads."""
