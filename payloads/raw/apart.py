"""Decode images with uncommon FITS compressions by astropy, isolated in a child process.

Our own decoder reads Rice tiles of whole rows. Other compressed images (HCOMPRESS, PLIO, gzip, quantised floats) are
decoded by C code that trusts its input: a damaged stream can overwrite memory and crash the process. A crash in the child
affects only this one image, and the raw file is reported as damaged. Otherwise the child is reused for the next image.
"""

import atexit
import contextlib
import io
import json
import os
import subprocess
import sys
import threading
from collections.abc import Sequence
from typing import Any, BinaryIO

import numpy as np
from numpy.typing import NDArray

from rapid.base.runtime.descendants import start_lasting_process
from rapid.base.text.json_text import encode_json
from rapid.errors import CorruptRawError

TIMEOUT_S = 60.0
"""Timeout for one image. Decoding takes less than a second, but starting the process on a busy machine may take ten."""
LENGTH_PREFIX_BYTES = 8
"""Size in bytes of the length prefix of each message on the pipes."""
MAX_MEMORY_BYTES = 8 << 30
"""Maximum address space of the process in bytes, because a bad header may ask for any size."""


class DecoderProcess:
    """A child process that decodes images. It is started at its first use, and again after a crash."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._process: subprocess.Popen[bytes] | None = None
        self._owner_pid = 0

    def decode(
        self, *parts: bytes | memoryview, planes: Sequence[int] = (0,), timeout_s: float = TIMEOUT_S
    ) -> NDArray[Any]:
        """Return the stored values of some planes of a file's first extension, without BSCALE and BZERO.

        Parameters
        ----------
        *parts
            The consecutive parts of a FITS file with an empty primary HDU and one extension.
        timeout_s
            Timeout, after which the process is killed.

        Returns
        -------
        pixels : ndarray of shape (n_planes, n_rows, n_columns)
            With the dtype from astropy, in native byte order.

        Raises
        ------
        CorruptRawError
            Raised with astropy's message, or with the way the process ended.
        """
        with self._lock:
            process = self._ensure_process()
            if process.stdin is None or process.stdout is None:
                raise CorruptRawError("the decoding process has no pipes")
            timed_out = threading.Event()

            def kill_process() -> None:
                timed_out.set()
                process.kill()

            timer = threading.Timer(timeout_s, kill_process)
            timer.start()
            try:
                _write_message(process.stdin, encode_json(list(planes)))
                _write_message(process.stdin, *parts)
                process.stdin.flush()
                response = json.loads(_read_message(process.stdout))
                pixel_bytes = _read_message(process.stdout)
            except (OSError, EOFError) as error:
                self.close()
                reason = f"not decoded within {timeout_s:g} s" if timed_out.is_set() else f"decoder ended ({error})"
                raise CorruptRawError(f"{reason}: the compressed stream is damaged") from error
            finally:
                timer.cancel()
        if "error" in response:
            raise CorruptRawError(response["error"])
        return np.frombuffer(pixel_bytes, dtype=response["dtype"]).reshape(response["shape"])

    def _ensure_process(self) -> subprocess.Popen[bytes]:
        """Return the process; start a new one if there is none, it has ended, or it belongs to our parent process."""
        if self._process is not None and self._owner_pid == os.getpid() and self._process.poll() is None:
            return self._process
        if self._owner_pid == os.getpid():
            self.close()
        self._owner_pid = os.getpid()
        self._process = start_lasting_process(
            [sys.executable, "-P", "-m", "payloads.raw.apart"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        return self._process

    def close(self) -> None:
        """End the process, unless it belongs to our parent process."""
        process, self._process = self._process, None
        if process is None or self._owner_pid != os.getpid():
            return
        process.kill()
        for pipe in (process.stdin, process.stdout):
            if pipe is not None:
                with contextlib.suppress(OSError):
                    pipe.close()
        process.wait()


def _write_message(stream: Any, *parts: bytes | memoryview) -> None:
    stream.write(sum(map(len, parts)).to_bytes(LENGTH_PREFIX_BYTES, "little"))
    stream.writelines(parts)


def _read_message(stream: Any) -> bytearray:
    """Read the length prefix of the next message, then the message; raise EOFError if the stream ends early."""
    length_prefix = stream.read(LENGTH_PREFIX_BYTES)
    if len(length_prefix) < LENGTH_PREFIX_BYTES:
        raise EOFError("no response")
    message = bytearray(int.from_bytes(length_prefix, "little"))
    if stream.readinto(message) < len(message):
        raise EOFError("incomplete response")
    return message


def _decode(data: bytearray, planes: Sequence[int]) -> NDArray[Any]:
    from astropy.io import fits

    with fits.open(io.BytesIO(data), memmap=False, do_not_scale_image_data=True) as hdus:
        image = hdus[1]
        # A section decodes only the tiles that it needs, but does so for each plane again.
        has_tiles_of_one_plane = len(image.shape) > 2 and max(image.tile_shape[:-2]) == 1
        source = image.section if has_tiles_of_one_plane else np.asarray(image.data)
        positions = (np.unravel_index(plane, image.shape[:-2]) for plane in planes)
        pixels = np.array([source[tuple(map(int, position))] for position in positions])
    if pixels.dtype.kind not in "iuf":
        raise ValueError(f"no pixels, but {pixels.dtype}")
    return np.ascontiguousarray(pixels, dtype=pixels.dtype.newbyteorder("="))


def serve_requests(requests: BinaryIO, responses: BinaryIO) -> None:
    """Decode the requested files one by one until the input ends."""
    with contextlib.suppress(EOFError):
        while True:
            _answer(json.loads(_read_message(requests)), _read_message(requests), responses)


def _answer(planes: Sequence[int], fits_bytes: bytearray, responses: BinaryIO) -> None:
    pixel_bytes = memoryview(b"")
    try:
        pixels = _decode(fits_bytes, planes)
        response = {"dtype": pixels.dtype.str, "shape": pixels.shape}
        pixel_bytes = pixels.data.cast("B")
    except Exception as error:  # noqa: BLE001 - the caller gets any error that a bad file causes in astropy
        response = {"error": str(error) or type(error).__name__}
    _write_message(responses, encode_json(response))
    _write_message(responses, pixel_bytes)
    responses.flush()


def main() -> None:
    """Serve requests on standard input and output. Anything that C code prints is discarded."""
    import resource

    with contextlib.suppress(OSError, ValueError):  # macOS may refuse it, and so does Linux if its limit is lower.
        resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    responses = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    serve_requests(sys.stdin.buffer, responses)


decoder = DecoderProcess()
"""The shared decoder. One is enough, because such images are rare."""
atexit.register(decoder.close)

if __name__ == "__main__":
    main()
