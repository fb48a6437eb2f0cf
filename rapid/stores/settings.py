"""Settings of the stores."""

from pathlib import Path

from pydantic import Field

from rapid.config import SettingsGroup
from rapid.definitions.sky_folder import SKY_FOLDER


class StoreOptions(SettingsGroup):
    """The locations of the results, the products and the calibs."""

    data: Path = Field(
        default=Path("rapid-data"),
        description="Data folder. It holds the results, products and calibs unless they are set separately.",
    )
    results_url: str = Field(
        default="", description="Database URL of the results store; SQLite in the data folder if empty."
    )
    products_url: str = Field(
        default="", description="Folder or s3:// URL of the products store; in the data folder if empty."
    )
    calibs_path: Path | None = Field(default=None, description="Folder of the calibs; in the data folder if unset.")
    migrate_at_start: bool = Field(
        default=True,
        description="Whether a role migrates an older results store. Otherwise it waits for `rapid migrate`.",
    )

    @property
    def results(self) -> str:
        """URL or path of the results store."""
        return self.results_url or str(self.data / "results.sqlite")

    @property
    def products(self) -> str:
        """URL or path of the products store."""
        return self.products_url or str(self.data / "products")

    @property
    def calibs(self) -> Path:
        """Folder of certified calibs."""
        return self.calibs_path or self.data / "calibs"

    @property
    def astrometry_folder(self) -> Path:
        """Folder of Gaia stars and camera orientations."""
        return self.data / SKY_FOLDER
