"""Settings of the gather."""

from pydantic import Field

from rapid.config import SettingsGroup


class GatherOptions(SettingsGroup):
    """The limits of the focal-plane steps, and the plots that are made."""

    gather_lease_ms: int = Field(
        default=15_000,
        ge=500,
        description="Duration of a gather's lease. Without a heartbeat for this time, another gather makes the summary [ms].",
    )
    wavefront_budget_s: float = Field(
        default=120.0,
        gt=0,
        description="Time budget for an exposure's joint wavefront fits. No further fit starts after it [s].",
    )
    wavefront_pairs: int = Field(default=3, ge=1, description="Number of donut pairs fitted per corner or detector.")
    draw_plots: bool = Field(
        default=True,
        description="Whether plots, visit tables and movies are made. Most replays make them only if this is set.",
    )
    draw_all_plots: bool = Field(
        default=False,
        description="Whether gathers make the movie, and the PSF plots and maps of every exposure, without being asked. "
        "They always do for RubinTV, a Butler, or a plugin's destination.",
    )
    draw_mosaics: bool = Field(
        default=True,
        description="Whether gathers draw mosaics. A replay draws them if it draws plots, or if this is set.",
    )
    movie_period_s: float = Field(
        default=600.0, gt=0, description="Interval between updates of the current night's movie and statistics [s]."
    )
    plot_timeout_s: float = Field(
        default=300.0,
        gt=0,
        description="Timeout for making an exposure's plots, or a movie [s]; up to four times as long if all cores are busy.",
    )
    trend_interval_s: float = Field(
        default=30.0, gt=0, description="Minimum interval between searches for changes in the calibration trends [s]."
    )
