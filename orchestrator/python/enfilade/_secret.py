"""A secret that stays in the library's locked memory."""
import contextlib
import ctypes
import dataclasses
import weakref
from typing import NoReturn

from ._c import lib, string
from ._errors import check
from ._values import Result


class Secret:
    """The secret is wiped as soon as it is closed or no longer referenced, and no view of it is left. A `with` block closes it."""

    def __init__(self, pointer: int, result: Result) -> None:
        self.result = result
        self._pointer = pointer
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

    def text(self) -> str:
        """Decodes the value as UTF-8, or raises ValueError. The str is a copy, which is not locked and is never wiped."""
        with self.data as data, contextlib.suppress(UnicodeDecodeError):  # that exception holds the value, and could be logged
            return str(data, "utf-8")
        raise ValueError("this secret is not text in UTF-8: use its `data`")

    @property
    def version(self) -> int:
        return self.result.version

    def field(self, field: str) -> "Secret":
        """Copies one field of a JSON or dotenv secret into a new Secret. `field` is a key, or a JSON pointer such as "/db/hosts/0"."""
        pointer = ctypes.c_void_p()
        with self.data:  # the view keeps the memory even if another thread closes this secret
            check(lib.enf_secret_field(self._pointer, string(field), ctypes.byref(pointer)))
        assert pointer.value
        return Secret(pointer.value, dataclasses.replace(self.result, length=lib.enf_secret_len(pointer)))

    def close(self) -> None:
        """Wipes the secret, unless views of it remain. These keep the true value, which is wiped when the last of them is gone."""
        self._memory = None  # a cipher may have kept a view as its key, so the memory must not be overwritten here

    def __enter__(self) -> "Secret":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return "<enfilade.Secret, closed>" if self._memory is None else f"<enfilade.Secret of {self.result.length} bytes>"

    def __reduce__(self) -> NoReturn:
        raise TypeError("a Secret cannot be copied or pickled")


class Secrets(dict[str, Secret]):
    """Secrets by name. close(), or the end of a `with` block, closes them all."""

    @property
    def versions(self) -> dict[str, int]:
        """The version of each secret, for watch_many."""
        return {name: secret.version for name, secret in self.items()}

    def close(self) -> None:
        for secret in self.values():
            secret.close()

    def __enter__(self) -> "Secrets":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
