"""Names of the folder that caches astrometric reference data: Gaia stars and the measured orientations of cameras."""

SKY_FOLDER = "sky"
"""The name of the folder within the data folder."""

GAIA_FOLDER = "gaia"
"""The name of its subfolder with the catalogue of Gaia stars."""

SKY_FOLDER_VARIABLE = "RAPID_WORKER_SKY_FOLDER"
"""The environment variable through which a worker passes the folder's path to its payloads."""
