# The CCDs of the plan lsstcam_day, at full size: the centre, a vignetted corner, one with a dead amplifier, and a guider.
base: LSSTCam
only: [R22_S11, R01_S00, R03_S11, R00_SG0]
