# All 205 detectors of LSSTCam, each 16 times smaller on a side: a thousand exposures replay in minutes.
name: TestCam205
base: LSSTCam
aliases: []
code: TC
scale_down: 16
known_faults: []
