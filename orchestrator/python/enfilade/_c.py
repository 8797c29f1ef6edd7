"""The declarations of enfilade.h, for ctypes."""
import ctypes
import os
import sys
from ctypes import POINTER, c_char_p, c_double, c_int, c_int64, c_size_t, c_uint, c_uint64, c_void_p

TYPE_CHECKING = False  # type checkers take this name as true, and `typing` is slow to import
if TYPE_CHECKING:
    from typing import Any

SONAME = "libenfilade.so.0"

PENDING = 1
FOREVER = 2**64 - 1
ALLOW_DEBUGGERS = 1
ALLOW_CORE_DUMPS = 2
ALLOW_SWAP = 4
ERR_USAGE = -4
ERR_CANCELLED = -53


class enf_visit(ctypes.Structure):
    _fields_ = [("stage", c_char_p), ("node", c_char_p), ("stage_number", c_uint), ("slot", c_uint), ("result", c_int),
                ("detail", c_char_p), ("denial_id", c_char_p), ("milliseconds", c_double), ("entry_index", c_uint64),
                ("link_body", c_void_p), ("link_body_len", c_size_t), ("entry", c_void_p), ("entry_len", c_size_t),
                ("receipt", c_void_p), ("receipt_len", c_size_t), ("retry_after_ms", c_uint64)]


class enf_notice(ctypes.Structure):
    _fields_ = [("severity", c_int), ("what", c_char_p), ("name", c_char_p), ("when_s", c_int64), ("text", c_char_p)]


class enf_result(ctypes.Structure):
    _fields_ = [("code", c_int), ("text", c_char_p), ("retry", c_int), ("retry_after_ms", c_uint64), ("stage", c_char_p),
                ("node", c_char_p), ("denial_id", c_char_p), ("explanation", c_char_p), ("generation", c_uint64),
                ("expires_s", c_int64), ("len", c_uint64), ("changed", c_uint), ("name", c_char_p),
                ("is_missing", c_int)]


# name: (what it returns, its arguments…)
FUNCTIONS: "dict[str, tuple[Any, ...]]" = {
    "enf_setup": (c_int, c_uint, c_size_t),
    "enf_open": (c_int, c_char_p, POINTER(c_void_p)),
    "enf_close": (None, c_void_p),
    "enf_name": (c_char_p, c_void_p, c_size_t),
    "enf_certificate_path": (c_char_p, c_void_p, c_size_t),
    "enf_secret_data": (c_void_p, c_void_p),
    "enf_secret_len": (c_size_t, c_void_p),
    "enf_secret_field": (c_int, c_void_p, c_char_p, POINTER(c_void_p)),
    "enf_secret_free": (None, c_void_p),
    "enf_request_unseal": (c_int, c_void_p, c_char_p, POINTER(c_void_p)),
    "enf_request_unseal_many": (c_int, c_void_p, POINTER(c_char_p), c_size_t, POINTER(c_void_p)),
    "enf_request_watch": (c_int, c_void_p, c_char_p, POINTER(c_void_p)),
    "enf_request_watch_many": (c_int, c_void_p, POINTER(c_char_p), POINTER(c_uint64), c_size_t, POINTER(c_void_p)),
    "enf_request_sign": (c_int, c_void_p, c_char_p, c_char_p, c_size_t, POINTER(c_void_p)),
    "enf_request_sign_pss": (c_int, c_void_p, c_char_p, c_char_p, c_size_t, POINTER(c_void_p)),
    "enf_request_decrypt": (c_int, c_void_p, c_char_p, c_char_p, c_size_t, POINTER(c_void_p)),
    "enf_request_public_key": (c_int, c_void_p, c_char_p, c_int, POINTER(c_void_p)),
    "enf_request_free": (None, c_void_p),
    "enf_set_need": (c_int, c_void_p, c_char_p, c_char_p),
    "enf_set_chain": (c_int, c_void_p, c_char_p),
    "enf_set_deadline": (c_int, c_void_p, c_uint64),
    "enf_set_version": (c_int, c_void_p, c_uint64),
    "enf_set_wait": (c_int, c_void_p, c_uint64),
    "enf_set_output": (c_int, c_void_p, c_int),
    "enf_set_reason": (c_int, c_void_p, c_char_p),
    "enf_set_approval_wait": (c_int, c_void_p, c_uint64),
    "enf_set_warm": (c_int, c_void_p),
    "enf_set_all_needed": (c_int, c_void_p),
    "enf_start": (c_int, c_void_p),
    "enf_fd": (c_int, c_void_p),
    "enf_step": (c_int, c_void_p),
    "enf_cancel": (None, c_void_p),
    "enf_result_of": (POINTER(enf_result), c_void_p),
    "enf_take_secret": (c_void_p, c_void_p),
    "enf_result_at": (POINTER(enf_result), c_void_p, c_size_t),
    "enf_take_secret_at": (c_void_p, c_void_p, c_size_t),
    "enf_visit_at": (POINTER(enf_visit), c_void_p, c_size_t),
    "enf_notice_at": (POINTER(enf_notice), c_void_p, c_size_t),
    "enf_error": (c_char_p, c_void_p),
    "enf_error_name": (c_char_p, c_int),
    "enf_exit_code": (c_int, c_int),
}


def find() -> ctypes.CDLL:
    """The linker's cache lacks a library that was installed without ldconfig, so the usual directories are tried too."""
    directories = [os.path.join(prefix, lib) for prefix in (sys.prefix, "/usr/local") for lib in ("lib", "lib64")]
    for path in [SONAME, *filter(os.path.exists, (os.path.join(directory, SONAME) for directory in directories))]:
        try:
            return ctypes.CDLL(path)
        except OSError as error:
            if path != SONAME or not str(error).startswith(f"{SONAME}: "):
                raise ImportError(f"{SONAME} is installed, but cannot be loaded: {error}. Install the libraries that it needs, "
                                  "or build it on this system.") from None
    raise ImportError(f"the package enfilade needs the C library {SONAME}, which pip does not install. It is neither on the dynamic "
                      f"linker's path nor in {', '.join(directories)}. Install the Debian package libenfilade0, or build Enfilade and run "
                      "`cmake --install`. If the library is in another directory, add that to LD_LIBRARY_PATH.", name="enfilade")


def load() -> ctypes.CDLL:
    library = find()
    if not all(hasattr(library, name) for name in FUNCTIONS):
        raise ImportError(f"{SONAME} is from an older release than this package: upgrade it")
    for name, (returned, *arguments) in FUNCTIONS.items():
        function = getattr(library, name)
        function.restype, function.argtypes = returned, arguments
    return library


lib = load()


def string(value: str | bytes | os.PathLike[str]) -> bytes:
    """Encodes a string for C. A NUL is refused, because C would silently truncate the string there."""
    encoded = os.fsencode(value)
    if b"\0" in encoded:
        raise ValueError(f"embedded null byte in {value!r}")
    return encoded


def text(value: bytes | None) -> str:
    """Decodes a string from C. File names and messages from a node need not be valid UTF-8."""
    return (value or b"").decode("utf-8", "replace")
