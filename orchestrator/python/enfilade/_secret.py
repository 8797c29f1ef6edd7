"""A secret that stays in the library's locked memory."""
import ctypes
import weakref
from typing import NoReturn

from ._c import lib
from ._values import Result


class Secret:
    """It is wiped by close(), at the end of a `with`, or when neither it nor a view of it is left."""

    def __init__(self, pointer: int, result: Result) -> None:
        self.result = result
        memory = (ctypes.c_ubyte * lib.enf_secret_len(pointer)).from_address(lib.enf_secret_data(pointer) or pointer)
        # Every view keeps `memory`, so none outlives what it points at; nor at exit, while other threads run.
        weakref.finalize(memory, lib.enf_secret_free, pointer).atexit = False
        self._memory: ctypes.Array[ctypes.c_ubyte] | None = memory

    @property
    def data(self) -> memoryview:
        """No copy. bytes(secret.data) makes one, which is neither locked nor ever wiped."""
        memory = self._memory
        if memory is None:
            raise ValueError("this secret is closed")
        return memoryview(memory).cast("B").toreadonly()

    def close(self) -> None:
        """Views that are still about read zeros from now on."""
        memory, self._memory = self._memory, None
        if memory is not None:
            ctypes.memset(memory, 0, len(memory))

    def __enter__(self) -> "Secret":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return "<enfilade.Secret, closed>" if self._memory is None else f"<enfilade.Secret of {self.result.length} bytes>"

    def __reduce__(self) -> NoReturn:
        raise TypeError("a Secret is neither copied nor pickled")
