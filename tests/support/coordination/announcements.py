"""An announcement of a visit, as the summit sends it."""

GROUP = "2026-11-20T03:04:05.678"
SUMMIT_MESSAGE = {
    "salIndex": 1,
    "scriptSalIndex": 100017,
    "groupId": GROUP,
    "coordinateSystem": 2,
    "position": [134.5, -65.25],
    "startTime": 1795143882.0,
    "rotationSystem": 2,
    "cameraAngle": 12.5,
    "filters": "r_57",
    "dome": 2,
    "duration": 35.0,
    "nimages": 2,
    "instrument": "LSSTCam",
    "survey": "BLOCK-365",
    "totalCheckpoints": 0,
    "private_sndStamp": 1795143800.0,
    "private_origin": 42,
}

TOKEN = "for-the-script-queue"
