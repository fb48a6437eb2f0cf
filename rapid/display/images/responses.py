"""The response with a picture. FastAPI takes its media type for the OpenAPI document."""

from fastapi import Response


class JpegResponse(Response):
    """A JPEG picture."""

    media_type = "image/jpeg"
