"""The parts of an inventory or a status (deploy/manual/reference/documents.md, "Parts")."""
import hashlib
import re
from collections.abc import Callable

from .refuse import need

NAME, HASH = r"[a-z0-9][a-z0-9._-]{0,63}", r"[0-9a-f]{64}"
ROWS = {"devices": rf"{HASH} {NAME}( {HASH}| ({HASH}|-) {HASH}| ({HASH}|-) ({HASH}|-) ([0-9a-f]{{2}}){{1,64}})?",
        "revoked": rf"device {NAME}|envelope [0-9a-f]{{32}} {HASH} [1-9][0-9]{{0,17}}"}
Source = Callable[[str], bytes]  # the text with this hash, in hex


def named(hash_: str, source: Source) -> str:
    data = source(hash_)
    need(hashlib.sha256(data).hexdigest() == hash_, "integrity", f"part {hash_} has another hash")
    return data.decode("ascii")


def place(kind: str, words: list[str]) -> int:
    return int((words[0] if kind == "devices" else hashlib.sha256(words[1].encode()).hexdigest())[:4], 16)


def part_rows(text: str, kind: str, number: int, count: int) -> list[list[str]]:
    heading = f"enfilade: part/v1\n{kind}: {number}/{count}\n"
    need(text.startswith(heading) and text.endswith("\n"), "format", f"not part {number} of {count}")
    lines = text[len(heading):].split("\n")[:-1]
    need(len(lines) <= 4096 and all(re.fullmatch(ROWS[kind], line) for line in lines), "format", f"part {number}: a row")
    found = [line.split(" ") for line in lines]
    telling = [words[:1 if kind == "devices" else 3] for words in found]
    need(all(a < b for a, b in zip(telling, telling[1:])), "format", f"part {number}: out of order")
    need(all(place(kind, words) * count >> 16 == number for words in found), "format", f"part {number}: another's row")
    return found


def rows(text: str, source: Source) -> list[list[str]]:
    """The words of each row in the parts that this inventory or status names."""
    line = re.search(rf"(?m)^# more-in-parts: ({HASH})$", text)
    if line is None:
        return []
    index = named(line[1], source)
    need(re.fullmatch(rf"enfilade: parts/v1\n({HASH}\n){{1,4096}}", index), "format", "not an index")
    kind, hashes = "devices" if text.startswith("enfilade: inventory/") else "revoked", index.split("\n")[1:-1]
    return [row for number, one in enumerate(hashes) for row in part_rows(named(one, source), kind, number, len(hashes))]
