"""Settings of the retention."""

from pydantic import Field

from rapid.config import SettingsGroup


class RetentionOptions(SettingsGroup):
    """How long files are kept, and how much space they may use."""

    keep_pictures_days: int | None = Field(
        default=None, ge=0, le=36_500, description="Days after which a night's pictures are deleted; never if unset."
    )
    keep_star_lists_days: int | None = Field(
        default=None, ge=0, le=36_500, description="Days after which a night's star lists are deleted; never if unset."
    )
    keep_details_days: int | None = Field(
        default=None,
        ge=0,
        le=36_500,
        description="Days after which a night's sky results lose the values of their amplifiers and their areas, and its "
        "provenance files are deleted; never if unset.",
    )
    keep_superseded_calibs_days: int | None = Field(
        default=None,
        ge=0,
        le=36_500,
        description="Days after which a superseded calib that no result used is deleted; never if unset.",
    )
    keep_butler_outputs_days: int | None = Field(
        default=None,
        ge=0,
        le=36_500,
        description="Days after which our Butler datasets of the `expiring_dataset_types` are deleted; never if unset.",
    )
    keep_shadow_outputs_days: int | None = Field(
        default=None,
        ge=0,
        le=36_500,
        description="Days after which the datasets that pipelines store as products in shadow mode are deleted. If "
        "unset, it is 1 in shadow mode, and otherwise they stay.",
    )
    results_limit_gb: float | None = Field(
        default=None, gt=0, description="Space that the database may use, in GB. An alert warns a week before it does."
    )
    products_limit_gb: float | None = Field(
        default=None,
        gt=0,
        description="Space that the camera's products may use, such as a bucket's quota, in GB. An alert warns a week before.",
    )
