"""Settings of the payload ``isr``."""

from pydantic import Field

from payloads.isr.optional import OptionalSteps


class IsrConfig(OptionalSteps):
    """Selection of corrections. Those that need a calib are applied only if it exists."""

    serial_overscan: bool = Field(default=True, description="Subtract each row's overscan level.")
    parallel_overscan: bool = Field(default=True, description="Subtract each column's overscan level.")
    gain: bool = Field(default=True, description="Convert to electron; otherwise the image stays in ADU.")
    crosstalk: bool = Field(default=True, description="Correct crosstalk between amps.")
    quadratic_crosstalk: bool = Field(
        default=False,
        description="Also correct crosstalk proportional to the square of the signals, with the calib crosstalk_quadratic.",
    )
    linearity: bool = Field(default=True, description="Correct the amps' non-linearity.")
    bias: bool = Field(default=True, description="Subtract the combined bias.")
    dark: bool = Field(default=True, description="Subtract the combined dark, scaled by dark time.")
    defects: bool = Field(default=True, description="Mask known bad pixels.")
    excluded_amps: dict[str, dict[str, str]] = Field(
        default_factory=dict,
        description="Excluded amps: reason by detector and amp name. They are masked and not measured.",
    )
    flat: bool = Field(default=True, description="Divide by the combined flat of the filter.")
    interpolate: bool = Field(default=True, description="Interpolate masked pixels from their neighbours.")
    suspect_fraction: float = Field(
        default=0.9,
        gt=0,
        le=1,
        description="Fraction of the saturation level above which a pixel is flagged SUSPECT, if there is no photon transfer curve.",
    )
    adc_max: int = Field(
        default=262143, gt=0, description="Maximum count of the converter [ADU]; default: that of the camera."
    )
    row_fraction: float = Field(
        default=1.0,
        gt=0,
        le=1,
        description="Fraction of each amp's rows to calibrate in sky images, unless something needs the whole image. A strip has at least 96 rows.",
    )
