# callers: the table of the machines that try to open the secrets.
import dataclasses

from fake_evidence import jwt

HOST, TOKEN, FLEET = "host", "token", "fleet"
ACCOUNT = "system:serviceaccount:shop:"
FLEET_KEY = "fleet-1"


@dataclasses.dataclass(frozen=True)
class Caller:
    kind: str
    reader: str  # its name in a policy: the host's name, the token's subject, or the provisioning key
    own_name: str | None = None  # under `own_secrets`
    has_tpm: bool = False


# A fleet's key admits machines that do not exist yet. No change revokes vm-1, which stands for them.
CALLERS = {"web-1": Caller(HOST, "web-1", "web-1", has_tpm=True),
           "web-2": Caller(HOST, "web-2", "web-2"),
           "db-1": Caller(HOST, "db-1", "db-1", has_tpm=True),
           "job": Caller(TOKEN, jwt.github("")["sub"]),
           "pod": Caller(TOKEN, ACCOUNT + "api", "api"),
           "vm-1": Caller(FLEET, FLEET_KEY, has_tpm=True),
           "vm-2": Caller(FLEET, FLEET_KEY, has_tpm=True)}


def of_kind(*kinds):
    return [name for name, caller in CALLERS.items() if caller.kind in kinds]
