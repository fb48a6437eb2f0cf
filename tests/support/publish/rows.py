"""The camera and the table of the tests of rows for ConsDB."""

from rapid.rubin.rubintv.channels import load_catalogue

LSSTCAM = load_catalogue("LSSTCam")
MAIN = LSSTCAM.cameras[0]
