"""An example of a site's package: a payload that reads another exposure, a focal-plane step and a scheduled analysis."""

WIND = "lsst.sal.ESS.airFlow"
WEATHER_TOWER = 301
