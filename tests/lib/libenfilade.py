# libenfilade: the parts of enfilade.h that the tests need, through ctypes.
import ctypes
import os
import select
from ctypes import POINTER, byref, c_char_p, c_int, c_int64, c_size_t, c_uint, c_uint64, c_void_p

PENDING, FOREVER = 1, 2**64 - 1
CHANGED_SECRET, CHANGED_POLICY, CHANGED_DEVICE = 1, 2, 4


class Result(ctypes.Structure):
    _fields_ = [("code", c_int), ("text", c_char_p), ("retry", c_int), ("retry_after_ms", c_uint64), ("stage", c_char_p), ("node", c_char_p),
                ("denial_id", c_char_p), ("explanation", c_char_p), ("generation", c_uint64), ("expires_s", c_int64), ("len", c_uint64),
                ("changed", c_uint)]


class Visit(ctypes.Structure):  # its beginning
    _fields_ = [("stage", c_char_p), ("node", c_char_p), ("stage_number", c_uint), ("slot", c_uint), ("result", c_int)]


class Notice(ctypes.Structure):
    _fields_ = [("severity", c_int), ("what", c_char_p), ("name", c_char_p), ("when_s", c_int64), ("text", c_char_p)]


OBSERVER = ctypes.CFUNCTYPE(None, c_void_p, POINTER(Visit))
lib = ctypes.CDLL(os.environ["ENFILADE_LIBRARY"])
for function, kind in {"error": c_char_p, "error_name": c_char_p, "name": c_char_p, "result_of": POINTER(Result), "take_secret": c_void_p,
                       "secret_data": c_void_p, "secret_len": c_size_t, "secret_generation": c_uint64, "secret_expires_s": c_int64,
                       "visit_at": POINTER(Visit), "notice_at": POINTER(Notice)}.items():
    getattr(lib, "enf_" + function).restype = kind
assert lib.enf_setup(2, c_size_t(0)) == 0  # the limit of core dumps is left to the programs that a test starts


def named(code):
    return "pending" if code == PENDING else lib.enf_error_name(code).decode()


def listed(function, owner):
    items = []
    while item := function(owner, c_size_t(len(items))):
        items.append(item)
    return items


class Request:
    def __init__(self, handle, name, kind):
        self.r = c_void_p()
        assert getattr(lib, "enf_request_" + kind)(handle.e, name.encode(), byref(self.r)) == 0, lib.enf_error(None)
        self.result = lib.enf_result_of(self.r).contents

    def set(self, what, *values):
        """enf_set_WHAT; numbers are milliseconds. -> the code's name"""
        return named(getattr(lib, "enf_set_" + what)(self.r, *(os.fsencode(v) if isinstance(v, (str, os.PathLike)) else
                                                               c_uint64(v) if isinstance(v, int) else v for v in values)))

    def perform(self):
        return named(lib.enf_perform(self.r))

    def start(self):
        return named(lib.enf_start(self.r))

    def step(self, seconds=0):
        """One, as soon as the descriptor is readable. -> the code's name; "silent" when it was not"""
        return named(lib.enf_step(self.r)) if select.select([lib.enf_fd(self.r)], [], [], seconds)[0] else "silent"

    def finish(self, seconds=60):
        while (name := self.step(seconds)) == "pending":
            pass
        return name

    def cancel(self):
        lib.enf_cancel(self.r)

    def take(self):
        """-> (bytes, generation, expires_s), or None"""
        s = c_void_p(lib.enf_take_secret(self.r))
        taken = s and (ctypes.string_at(lib.enf_secret_data(s), lib.enf_secret_len(s)), lib.enf_secret_generation(s), lib.enf_secret_expires_s(s))
        lib.enf_secret_free(s)
        return taken or None

    def granted(self):
        return [v.contents.node.decode() for v in listed(lib.enf_visit_at, self.r) if v.contents.result == 0]

    def notices(self, what):
        return [n.contents.text.decode() for n in listed(lib.enf_notice_at, self.r) if n.contents.what.decode() == what]

    def free(self):
        lib.enf_request_free(self.r)
        self.r = None


class Handle:
    def __init__(self, config):
        self.e = c_void_p()
        assert lib.enf_open(os.fsencode(config), byref(self.e)) == 0, lib.enf_error(None)

    def names(self):
        return [name.decode() for name in listed(lib.enf_name, self.e)]

    def close(self):
        lib.enf_close(self.e)
        self.e = None
