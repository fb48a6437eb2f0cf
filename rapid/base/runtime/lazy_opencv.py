"""OpenCV, loaded at its first use. Most processes that import the code for pictures never draw one."""

from typing import TYPE_CHECKING

from rapid.base.runtime.lazy_modules import lazy_module

__all__ = ["cv2"]

if TYPE_CHECKING:
    import cv2
else:
    cv2 = lazy_module("cv2")
