"""The values that the library reports, copied out of its memory."""
import ctypes
import dataclasses
import datetime
import enum

from . import _c
from ._c import lib, text


class Severity(enum.IntEnum):
    NOTE = 1
    WARNING = 2
    URGENT = 3


class Changed(enum.IntFlag):
    SECRET = 1
    POLICY = 2
    DEVICE = 4


class Key(enum.IntEnum):
    """What a key in an HSM is for."""
    SIGN = 1
    DECRYPT = 2


@dataclasses.dataclass(frozen=True)
class Visit:
    """What happened at one member of one stage."""
    stage: str
    node: str
    stage_number: int
    slot: int
    result: str  # "ok", or the name of the error
    detail: str  # the factors that were met, or the reason for the failure
    denial_id: str
    retry_after: float
    seconds: float
    entry_index: int
    link_body: bytes = dataclasses.field(repr=False)
    entry: bytes = dataclasses.field(repr=False)
    receipt: str = dataclasses.field(repr=False)


@dataclasses.dataclass(frozen=True)
class Notice:
    """A warning about something that expires soon or does not work as it should."""
    severity: Severity
    what: str
    name: str
    when: datetime.datetime | None
    text: str


@dataclasses.dataclass(frozen=True)
class Result:
    """Information about a secret that was opened."""
    length: int
    generation: int
    expires: datetime.datetime | None
    changed: Changed  # since this client last opened it
    explanation: str  # why this chain was chosen

    @property
    def version(self) -> int:
        """The secret's version, as the commands show it. `generation` is another name for it."""
        return self.generation


def moment(seconds: int) -> datetime.datetime | None:
    return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc) if seconds else None


def copy(address: int | None, length: int) -> bytes:
    return ctypes.string_at(address, length) if address else b""


def visit_from(v: _c.enf_visit) -> Visit:
    return Visit(text(v.stage), text(v.node), v.stage_number, v.slot, text(lib.enf_error_name(v.result)), text(v.detail),
                 text(v.denial_id), v.retry_after_ms / 1000, v.milliseconds / 1000, v.entry_index,
                 copy(v.link_body, v.link_body_len), copy(v.entry, v.entry_len), text(copy(v.receipt, v.receipt_len)))


def notice_from(n: _c.enf_notice) -> Notice:
    return Notice(Severity(n.severity), text(n.what), text(n.name), moment(n.when_s), text(n.text))


def result_from(r: _c.enf_result) -> Result:
    return Result(r.len, r.generation, moment(r.expires_s), Changed(r.changed), text(r.explanation))
