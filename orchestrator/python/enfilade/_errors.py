"""The library's errors as exceptions: a class for each exit code of the programs."""
from . import _c
from ._c import lib, text


class Error(Exception):
    """str() says what happened."""
    name = ""  # as in the manual's page "errors": "quota", "deadline"
    exit_code = 1
    retry = False  # the same request may succeed later
    retry_after = 0.0  # then: no sooner than in so many seconds
    stage = ""
    node = ""
    denial_id = ""  # for `enfilade audit explain`


class InternalError(Error):
    """This host has failed."""


class UsageError(Error):
    """A call or the configuration is wrong."""


class Denied(Error):
    """The policy or a node says no."""


class Unavailable(Error):
    """Somebody did not answer."""


class Cancelled(Unavailable):
    """By a Cancel, or because the client was closed."""


class IntegrityError(Error):
    """Something was altered, or somebody is not who it should be."""


BY_EXIT_CODE = {2: UsageError, 3: Denied, 4: Unavailable, 5: IntegrityError}


def error_of(code: int, words: str) -> Error:
    exit_code = lib.enf_exit_code(code)
    error = (Cancelled if code == _c.ERR_CANCELLED else BY_EXIT_CODE.get(exit_code, InternalError))(words)
    error.name, error.exit_code = text(lib.enf_error_name(code)), exit_code
    return error


def error_from(r: _c.enf_result) -> Error:
    error = error_of(r.code, text(r.text))
    error.retry, error.retry_after = bool(r.retry), r.retry_after_ms / 1000
    error.stage, error.node, error.denial_id = text(r.stage), text(r.node), text(r.denial_id)
    return error


def check(code: int) -> None:
    """For the functions that leave their words with the thread."""
    if code != 0:
        raise error_of(code, text(lib.enf_error(None)))
