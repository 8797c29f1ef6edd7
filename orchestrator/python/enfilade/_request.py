"""Runs one request. Python waits on its descriptor and then fetches its events, so C never calls Python code.
Signals are therefore handled normally, and exceptions from callbacks propagate like any others."""
import ctypes
import dataclasses
import itertools
import math
import os
import selectors
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence

from . import _c
from ._c import lib, string, text
from ._errors import NotFound, error_from
from ._secret import Secret
from ._values import Notice, Result, Visit, notice_from, result_from, visit_from


class Cancel:
    """Cancels the current and future requests that have it in their Options. Any thread, callback or signal handler may call cancel()."""

    def __init__(self) -> None:
        self._lock = threading.RLock()  # keeps a request from being freed while it is being cancelled
        self._requests: set[int] = set()
        self._is_set = False

    def cancel(self) -> None:
        with self._lock:
            self._is_set = True
            for request in list(self._requests):
                lib.enf_cancel(request)

    def _add(self, request: int) -> None:
        with self._lock:
            self._requests.add(request)
            if self._is_set:
                lib.enf_cancel(request)

    def _remove(self, request: int) -> None:
        with self._lock:
            self._requests.discard(request)


@dataclasses.dataclass(frozen=True, kw_only=True)
class Options:
    """Times are in seconds, and math.inf means forever. Callbacks run in the caller's thread or task. If one raises, the request ends."""
    needs: Mapping[str, str | int | Sequence[str]] = dataclasses.field(default_factory=dict)
    version: int | None = None  # of one secret or key, in place of the current one
    chain: str | os.PathLike[str] | None = None  # the path of a chain file
    deadline: float | None = None  # for one attempt; replaces deadline_s in client.yaml
    wait: float | None = None  # retry temporary failures for this long
    reason: str | None = None  # shown to approvers
    approval_wait: float | None = None  # how long each stage waits for approvers, in addition to the deadline
    warm: bool = False  # a watch also keeps connections open for the next walk
    cancel: Cancel | None = None
    on_visit: Callable[[Visit], object] | None = None
    on_notice: Callable[[Notice], object] | None = None


def milliseconds(seconds: float) -> int:
    """Converts seconds, and caps them, because ctypes would silently wrap a number that is too large."""
    if not seconds >= 0:
        raise ValueError(f"{seconds} is not a number of seconds")
    return _c.FOREVER if seconds * 1000 >= _c.FOREVER else math.ceil(seconds * 1000)


class Request:
    """Leaving the `with` block, for any reason, cancels and frees the request."""

    def __init__(self, options: Options | None) -> None:
        self.pointer = ctypes.c_void_p()
        self.options = options or Options()
        self.visits = self.notices = 0  # delivered so far
        self.watched: list[str] = []  # the names of a watch for several, as the caller wrote them

    def __enter__(self) -> "Request":
        return self

    def __exit__(self, *_: object) -> None:
        if self.options.cancel and self.pointer.value:
            self.options.cancel._remove(self.pointer.value)
        lib.enf_request_free(self.pointer)

    def start(self) -> None:
        """A setter that fails makes the request fail."""
        options, pointer = self.options, self.pointer
        for key, value in options.needs.items():
            lib.enf_set_need(pointer, string(key), string(str(value) if isinstance(value, (str, int)) else ",".join(value)))
        if options.version is not None:
            lib.enf_set_version(pointer, options.version if 0 < options.version < 2**64 else 0)  # ctypes would wrap it
        if options.chain is not None:
            lib.enf_set_chain(pointer, string(options.chain))
        if options.deadline is not None:
            lib.enf_set_deadline(pointer, milliseconds(options.deadline))
        if options.wait is not None:
            lib.enf_set_wait(pointer, milliseconds(options.wait))
        if options.reason is not None:
            lib.enf_set_reason(pointer, string(options.reason))
        if options.approval_wait is not None:
            lib.enf_set_approval_wait(pointer, milliseconds(options.approval_wait))
        if options.warm:
            lib.enf_set_warm(pointer)
        if options.cancel and pointer.value:
            options.cancel._add(pointer.value)
        lib.enf_start(pointer)

    def is_pending(self) -> bool:
        """Steps the request and calls the callbacks. If a callback cancels the request, that takes effect at the next step."""
        code: int = lib.enf_step(self.pointer)
        while self.options.on_notice and (notice := lib.enf_notice_at(self.pointer, self.notices)):
            self.notices += 1
            self.options.on_notice(notice_from(notice.contents))
        while self.options.on_visit and (visit := lib.enf_visit_at(self.pointer, self.visits)):
            self.visits += 1
            self.options.on_visit(visit_from(visit.contents))
        return code == _c.PENDING

    def finish(self) -> Result:
        """eventlet and gevent replace DefaultSelector with one that lets their other threads run, and eventlet deletes select.poll."""
        if self.is_pending():
            with selectors.DefaultSelector() as selector:
                selector.register(lib.enf_fd(self.pointer), selectors.EVENT_READ)
                while self.is_pending():
                    selector.select()
        return self.result()

    async def finish_async(self) -> Result:
        import asyncio  # only here, because it takes several times as long to import as this package
        loop, fd, readable = asyncio.get_running_loop(), lib.enf_fd(self.pointer), asyncio.Event()
        loop.add_reader(fd, readable.set)
        try:
            while self.is_pending():
                await readable.wait()
                readable.clear()
        finally:
            loop.remove_reader(fd)
        return self.result()

    def result(self) -> Result:
        result = lib.enf_result_of(self.pointer).contents
        if result.code == 0:
            return result_from(result)

        error = error_from(result)
        if isinstance(error, NotFound):
            error.secrets = tuple(text(part.name) for part in self.parts() if part.is_missing) or (error.secret,)
        raise error

    def parts(self) -> Iterator[_c.enf_result]:
        """The result for each name of a request for several."""
        for index in itertools.count():
            part = lib.enf_result_at(self.pointer, index)
            if not part:
                return
            yield part.contents

    def new_versions(self) -> dict[str, int]:
        return {name: part.generation for name, part in zip(self.watched, self.parts()) if part.changed}

    def secret(self, result: Result) -> Secret:
        return Secret(lib.enf_take_secret(self.pointer), result)

    def secrets(self) -> dict[bytes, Secret]:
        return {part.name: Secret(lib.enf_take_secret_at(self.pointer, i), result_from(part)) for i, part in enumerate(self.parts())}

    def public(self, result: Result) -> bytes:
        with self.secret(result) as secret:
            return bytes(secret.data)
