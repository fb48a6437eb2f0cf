name: TinyCam2
base: TestCam205
only: [R22_S11, R22_S12]
scale_down: 2
code: TY
