"""References such as "shop/db#password", which name a secret and optionally one of its fields."""
import os
from collections.abc import Iterable

from ._c import string
from ._errors import Error
from ._secret import Secret, Secrets


def name_of(reference: str) -> bytes:
    return string(reference).partition(b"#")[0]


def select(whole: Secret, reference: str) -> Secret:
    """Returns the secret itself, or a copy of the field that the reference names."""
    name, mark, field = os.fsdecode(reference).partition("#")
    if not mark:
        return whole
    try:
        return whole.field(field)
    except Error as error:
        error.args, error.secret = (f"secret '{name}': {error}",), name
        raise


def take(whole: Secret, reference: str) -> Secret:
    """Like select, but closes the whole secret unless it is the result."""
    if b"#" not in string(reference):
        return whole
    with whole:
        return select(whole, reference)


def take_all(wholes: dict[bytes, Secret], references: Iterable[str]) -> Secrets:
    selected = Secrets()
    try:
        for reference in references:
            selected[reference] = select(wholes[name_of(reference)], reference)
    except BaseException:
        selected.close()
        selected.clear()
        raise
    finally:
        kept = set(selected.values())
        for whole in wholes.values():
            if whole not in kept:
                whole.close()
    return selected
