"""A secret that stays in the library's locked memory."""
import ctypes
import weakref
from typing import NoReturn

from ._c import lib
from ._values import Result


class Secret:
    """The secret is wiped by close(), at the end of a `with` block, or when neither it nor any view of it is referenced."""

    def __init__(self, pointer: int, result: Result) -> None:
        self.result = result
        memory = (ctypes.c_ubyte * lib.enf_secret_len(pointer)).from_address(lib.enf_secret_data(pointer) or pointer)
        # Every view references `memory`, so no view outlives the data. It is not freed at exit, when other threads may still read it.
        weakref.finalize(memory, lib.enf_secret_free, pointer).atexit = False
        self._memory: ctypes.Array[ctypes.c_ubyte] | None = memory

    @property
    def data(self) -> memoryview:
        """A read-only view, without a copy. bytes(secret.data) makes a copy, which is not locked and is never wiped."""
        memory = self._memory
        if memory is None:
            raise ValueError("this secret is closed")
        return memoryview(memory).cast("B").toreadonly()

    def close(self) -> None:
        """Wipes the secret. Existing views read zeros afterwards."""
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
        raise TypeError("a Secret cannot be copied or pickled")


class Secrets(dict[str, Secret]):
    """Secrets by name. close(), or the end of a `with` block, wipes them all."""

    def close(self) -> None:
        for secret in self.values():
            secret.close()

    def __enter__(self) -> "Secrets":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
