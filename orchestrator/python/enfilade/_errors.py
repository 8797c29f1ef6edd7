"""The library's errors as exceptions, with one class for each exit code of the programs."""
from . import _c
from ._c import lib, text


class Error(Exception):
    """The base class of all errors. str() returns the message."""
    name = ""  # as in the manual's page "errors": "quota", "deadline"
    exit_code = 1
    retry = False  # the same request may succeed later
    retry_after = 0.0  # if so, wait this many seconds first
    secret = ""  # the name of the secret that could not be opened
    stage = ""
    node = ""
    denial_id = ""  # for `enfilade audit explain`


class InternalError(Error):
    """Something failed on this host."""


class UsageError(Error):
    """A call or the configuration is wrong."""


class NotFound(UsageError):
    """A secret does not exist, or was removed."""
    secrets: tuple[str, ...] = ()  # the names of all that are missing


class Denied(Error):
    """The policy or a node refused the request."""


class Unavailable(Error):
    """A node, a server or an attester did not answer."""


class Cancelled(Unavailable):
    """The request was cancelled with a Cancel, or the client was closed."""


class IntegrityError(Error):
    """Data was altered, or a peer has the wrong identity."""


BY_EXIT_CODE = {2: UsageError, 3: Denied, 4: Unavailable, 5: IntegrityError}


def error_of(code: int, message: str, is_missing: bool = False) -> Error:
    exit_code = lib.enf_exit_code(code)
    kind = Cancelled if code == _c.ERR_CANCELLED else BY_EXIT_CODE.get(exit_code, InternalError)
    error = NotFound(message) if is_missing else kind(message)
    error.name, error.exit_code = text(lib.enf_error_name(code)), exit_code
    return error


def error_from(r: _c.enf_result) -> Error:
    error = error_of(r.code, text(r.text), bool(r.is_missing))
    error.retry, error.retry_after = bool(r.retry), r.retry_after_ms / 1000
    error.secret = text(r.name)
    error.stage, error.node, error.denial_id = text(r.stage), text(r.node), text(r.denial_id)
    return error


def check(code: int) -> None:
    """Raises the error of a function that stores its message in the calling thread."""
    if code != 0:
        raise error_of(code, text(lib.enf_error(None)))
