"""The clients, which wrap a struct enf: one for blocking code and one for asyncio."""
import ctypes
import os
import threading
import weakref
from collections.abc import Callable, Iterable, Mapping
from typing import Protocol

from . import _c
from ._c import lib, string, text
from ._errors import check, error_of
from ._references import name_of, take, take_all
from ._request import Options, Request
from ._secret import Secret, Secrets
from ._values import Changed, Key, Result


class File(Protocol):
    def fileno(self) -> int: ...


def library_version() -> tuple[int, int, int]:
    number: int = lib.enf_version()
    return number // 10000, number // 100 % 100, number % 100


def setup(*, allow_debuggers: bool = False, allow_core_dumps: bool = False, allow_swap: bool = False, locked_bytes: int = 0) -> None:
    """Call this before creating a client. By default, the first client disables debuggers and core dumps for the process and locks 4 MiB."""
    if not 0 <= locked_bytes < 2**31:
        raise ValueError(f"locked_bytes cannot be {locked_bytes}")
    allow = allow_debuggers * _c.ALLOW_DEBUGGERS | allow_core_dumps * _c.ALLOW_CORE_DUMPS | allow_swap * _c.ALLOW_SWAP
    check(lib.enf_setup(allow, locked_bytes))


class Handle:
    """The base class of Client and AsyncClient."""

    def __init__(self, config: str | os.PathLike[str] | None = None) -> None:
        """config is the path of client.yaml. The default is $ENFILADE_CONFIG, or else /etc/enfilade/client.yaml. Uses no network."""
        self._pointer, self._pid = ctypes.c_void_p(), os.getpid()
        self._lock = threading.RLock()  # keeps a request from starting while the client is being closed
        check(lib.enf_open(None if config is None else string(config), ctypes.byref(self._pointer)))
        self._free = weakref.finalize(self, lib.enf_close, self._pointer)
        names: list[str] = []
        while name := lib.enf_name(self._pointer, len(names)):
            names.append(text(name))
        self.names = tuple(names)  # of the secrets in client.yaml

    def _start(self, request: Request, make: Callable[..., int], name: str | bytes | list[bytes], *more: object,
               output: int | File | None = None) -> None:
        if self._pid != os.getpid():  # a thread of the parent may have held the lock during the fork
            raise error_of(_c.ERR_USAGE, "this client belongs to the parent process: create a new one after the fork")
        with self._lock:
            if not self._free.alive:
                raise error_of(_c.ERR_USAGE, "this client is closed")
            target = (ctypes.c_char_p * len(name))(*name) if isinstance(name, list) else string(name)
            check(make(self._pointer, target, *more, ctypes.byref(request.pointer)))
            if output is not None:
                lib.enf_set_output(request.pointer, descriptor(output))
            request.start()

    def _start_many(self, request: Request, references: list[str]) -> None:
        """Several fields of one secret need it only once."""
        def make(*arguments: object) -> int:
            code: int = lib.enf_request_unseal_many(*arguments)
            return code or lib.enf_set_all_needed(request.pointer)

        names = list(dict.fromkeys(map(name_of, references)))
        self._start(request, make, names, len(names))

    def _start_watch(self, request: Request, name: str, version: int | None) -> None:
        if version is None:
            self._start(request, lib.enf_request_watch, name_of(name))
        else:
            self._start_watch_many(request, {name: version})

    def _start_watch_many(self, request: Request, versions: Mapping[str, int]) -> None:
        if not isinstance(versions, Mapping) or not all(isinstance(version, int) for version in versions.values()):
            raise TypeError("give a mapping of names to the versions that you hold, such as `secrets.versions`")
        if not all(0 <= version < 2**64 for version in versions.values()):
            raise ValueError("a version is a number from 1, or 0 for none")

        request.watched = list(versions)
        numbers = (ctypes.c_uint64 * len(versions))(*versions.values())
        self._start(request, lib.enf_request_watch_many, [name_of(name) for name in versions], numbers, len(versions))

    def _close(self) -> None:
        if self._pid == os.getpid():
            with self._lock:
                was_open = self._free.detach()
            if was_open:
                lib.enf_close(self._pointer)


def sized(data: bytes | str) -> tuple[bytes, int]:
    """Returns a copy and its length. Passed on unchecked, an integer would be taken for an address."""
    copy = data.encode() if isinstance(data, str) else memoryview(data).tobytes()
    return copy, len(copy)


def distinct(names: Iterable[str]) -> list[str]:
    if isinstance(names, (str, bytes)):
        raise TypeError("give a list of names, or call unseal for one")
    return list(dict.fromkeys(names))


def descriptor(output: int | File) -> int:
    """Returns the file descriptor, after flushing what Python has buffered for it."""
    if hasattr(output, "flush"):
        output.flush()
    fd = output if isinstance(output, int) else output.fileno()
    if not 0 <= fd < 2**31:
        raise ValueError(f"{fd} is not a file descriptor")
    return fd


class Client(Handle):
    """Opens secrets, and caches documents and connections for later calls.

    Threads may share a client, whose walks run in parallel. Ctrl-C, or an exception in a callback, cancels the walk and leaves the client
    usable. After a fork, and with multiprocessing, the child must create its own client."""

    def unseal(self, name: str, options: Options | None = None) -> Secret:
        """Opens the secret with this name, such as "shop/db", or one field, such as "shop/db#password". It may have up to 256 KiB."""
        with Request(options) as request:
            self._start(request, lib.enf_request_unseal, name_of(name))
            return take(request.secret(request.finish()), name)

    def unseal_many(self, names: Iterable[str], options: Options | None = None) -> Secrets:
        """Opens 1 to 1024 secrets, of which up to 32 share a walk. It returns all of them, or raises an Error whose `secret` names one.

        A name may end with #FIELD. All names are looked up before the first walk, and NotFound lists all that are missing."""
        wanted = distinct(names)
        with Request(options) as request:
            self._start_many(request, wanted)
            request.finish()
            return take_all(request.secrets(), wanted)

    def unseal_to(self, name: str, output: int | File, options: Options | None = None) -> Result:
        """Writes a secret of any length to a file, pipe or socket. After an exception, part of it may have been written."""
        with Request(options) as request:
            self._start(request, lib.enf_request_unseal, name, output=output)
            return request.finish()

    def watch(self, name: str, options: Options | None = None, *, version: int | None = None) -> Changed:
        """Waits until the secret has a later version than this one, which you hold, or was rolled back. A removal is no change.

        Without a version, it waits until the secret, its policy or the workload's certificate has changed since this client's last call for
        the secret, in any thread."""
        with Request(options) as request:
            self._start_watch(request, name, version)
            return request.finish().changed

    def watch_many(self, versions: Mapping[str, int], options: Options | None = None) -> dict[str, int]:
        """Takes the version that you hold of each secret, or 0 for none. Waits as `watch` does, and returns the versions that differ."""
        with Request(options) as request:
            self._start_watch_many(request, versions)
            request.finish()
            return request.new_versions()

    def sign(self, name: str, digest: bytes, options: Options | None = None, *, pss: bool = False) -> bytes:
        """Signs a digest, or with Ed25519 a message, in the last stage's HSM. ECDSA returns r and s. RSA uses PKCS#1 v1.5 or PSS."""
        with Request(options) as request:
            self._start(request, lib.enf_request_sign_pss if pss else lib.enf_request_sign, name, *sized(digest))
            return request.public(request.finish())

    def decrypt(self, name: str, jwe: str | bytes, options: Options | None = None) -> Secret:
        """Decrypts a compact JWE with a P-256 key in the last stage's HSM."""
        with Request(options) as request:
            self._start(request, lib.enf_request_decrypt, name, *sized(jwe))
            return request.secret(request.finish())

    def public_key(self, name: str, use: Key, options: Options | None = None) -> bytes:
        """Returns the SubjectPublicKeyInfo (DER) of a key in an HSM. This needs no walk."""
        with Request(options) as request:
            self._start(request, lib.enf_request_public_key, name, Key(use))
            return request.public(request.finish())

    def close(self) -> None:
        """Closes the client. Running calls raise Cancelled, and secrets that were already opened stay valid."""
        self._close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient(Handle):
    """The same as Client, for asyncio. A call does not block a thread, and cancelling its task cancels its walk."""

    async def unseal(self, name: str, options: Options | None = None) -> Secret:
        with Request(options) as request:
            self._start(request, lib.enf_request_unseal, name_of(name))
            return take(request.secret(await request.finish_async()), name)

    async def unseal_many(self, names: Iterable[str], options: Options | None = None) -> Secrets:
        wanted = distinct(names)
        with Request(options) as request:
            self._start_many(request, wanted)
            await request.finish_async()
            return take_all(request.secrets(), wanted)

    async def unseal_to(self, name: str, output: int | File, options: Options | None = None) -> Result:
        with Request(options) as request:
            self._start(request, lib.enf_request_unseal, name, output=output)
            return await request.finish_async()

    async def watch(self, name: str, options: Options | None = None, *, version: int | None = None) -> Changed:
        with Request(options) as request:
            self._start_watch(request, name, version)
            return (await request.finish_async()).changed

    async def watch_many(self, versions: Mapping[str, int], options: Options | None = None) -> dict[str, int]:
        with Request(options) as request:
            self._start_watch_many(request, versions)
            await request.finish_async()
            return request.new_versions()

    async def sign(self, name: str, digest: bytes, options: Options | None = None, *, pss: bool = False) -> bytes:
        with Request(options) as request:
            self._start(request, lib.enf_request_sign_pss if pss else lib.enf_request_sign, name, *sized(digest))
            return request.public(await request.finish_async())

    async def decrypt(self, name: str, jwe: str | bytes, options: Options | None = None) -> Secret:
        with Request(options) as request:
            self._start(request, lib.enf_request_decrypt, name, *sized(jwe))
            return request.secret(await request.finish_async())

    async def public_key(self, name: str, use: Key, options: Options | None = None) -> bytes:
        with Request(options) as request:
            self._start(request, lib.enf_request_public_key, name, Key(use))
            return request.public(await request.finish_async())

    async def close(self) -> None:
        import asyncio  # see Request.finish_async
        await asyncio.to_thread(self._close)  # it may take half a second

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
