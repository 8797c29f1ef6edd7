# limits: computes the numbers in the reference's table of limits from the macros that set them.
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]
UNITS = {"": 1, "%": 1, "bytes": 1, "days": 1, "ms": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
# The beginning of each row, and a C expression for each of its numbers. A macro that several files define has its file before it.
ROWS = {
    "nodes in a roster": "roster.c:NODES_MAX",
    "nodes in a `spec.yaml`": "SPEC_NODES_MAX; CONFIG_NODES_MAX",
    "mirrors of one log": "COMMITTEE_MAX; COMMITTEE_OPERATOR_MAX",
    "delay of an entry": "GOSSIP_BATCH_MS",
    "a node's key attestation": "ROSTER_ATTESTATION_MAX; BUNDLE_ITEMS_MAX",
    "lines `# successor`": "ROSTER_SUCCESSORS_PER_NODE",
    "roots that change": "SHELF_ROOTS_MAX; SHELF_ROOTS_BYTES_MAX",
    "workloads in the inventory": "PARTS_ROWS_MAX",
    "revocations": "PARTS_ROWS_MAX",
    "revoked nodes": "STATUS_LISTED_MAX",
    "rows in one part": "PART_ROWS_MAX",
    "grants and removals": "ROOT_TEAM_LINES_MAX; TEAM_MEMBERS_MAX",
    "the change that would remove": "CAPACITY_CHANGE_MAX; CHANGE_MAX",
    "documents that one removal": "REMOVAL_KEPT_MAX",
    "halts": "HALTS_MAX",
    "policies in the status": "SHELF_POLICIES_MAX",
    "names of secrets": "RESERVATION_SECRETS_MAX",
    "an owner's imports": "COLLATERAL_DIVISOR_PER_OWNER; COLLATERAL_DIVISOR_ALL_OWNERS",
    "stages of a chain": "STAGE_MAX; SLOT_MAX",
    "templates": "TEMPLATES_MAX; STAGES_ALL_MAX",
    "factors": "FACTOR_LEAVES_MAX; FACTOR_DEPTH_MAX",
    "steps of the search": "MEMBER_SET_STEPS_MAX",
    "written chains": "SHELF_CHAINS_MAX",
    "text of a document": "DOCUMENT_MAX; types.h:CHAIN_MAX",
    "a sealed payload": "SEAL_INLINE_MAX",
    "entries of a file": "entries.h:ENTRIES_MAX; import.c:TEXT_MAX",
    "a secret in memory": "SECRET_MAX",
    "files in a documents directory": "FOLDER_FILES_MAX; SHELF_ENVELOPES_MAX",
    "recovery keys": "RECOVERY_KEYS_MAX; RECOVERY_REQUEST_MAX",
    "keys of owners": "KEYS_OWNER_MAX",
    "tokend's [record of uses]": "COUNTS_FILE_LEN",
    "use of `limits.store_gib`": "RETENTION_LONG_PERCENT; RETENTION_LONG_DAYS",
    "repair records of one envelope": "REPAIR_RECORDS_MAX; REPAIR_BYTES_MAX",
    "former nodes in a roster": "FORMER_NODES_MAX",
    "past rosters": "ROSTER_HISTORY_MAX",
    "the same, if the store": "RETENTION_SHORT_PERCENT; RETENTION_SHORT_DAYS",
    "envelopes' part of the store": "STORE_DIVISOR_PER_OWNER; STORE_DIVISOR_ALL_OWNERS",
    "envelopes and records of one owner": "PUBLISH_OWNED_MAX",
    "removed envelopes' part": "STORE_DIVISOR_REMOVED_PER_OWNER; STORE_DIVISOR_REMOVED_ALL_OWNERS",
    "size of an owner's [record]": "OWNER_RECORD_MAX",
    "visits at a time": "QUEUE_ADMITTED_MAX",
    "visits of one owner at a time": "QUEUE_FLOOD_VISITS",
    "live grants": "GRANT_MAX",
    "quotas": "QUOTA_MAX",
    "answers to one walk": "GRANT_REISSUES_MAX",
    "addresses": "LIMITS_ADDRESSES_MAX",
    "failed handshakes": "LIMITS_HANDSHAKES",
    "messages under way": "VISITS_HELD_MAX; VISITS_GUESTS_HELD_MAX; VISITS_OWN_BYTES",
    "requests that wait for the token": "ASK_PENDING_MAX; LOG_QUEUE_MAX",
    "entries that wait for their quorum": "MESH_WAITS_MAX",
    "checkpoints of one log": "MESH_NOTES_SHOWN",
    "denials of one address": "DENIALS_PER_SOURCE",
    "explanations": "DENIALS_MAX",
    "growth of a mirrored log": "MESH_GROWTH_PER_MS * 1000; MESH_GROWTH_MAX",
    "requests that wait for approval": "APPROVAL_STATE_REQUESTS_MAX; APPROVAL_STATE_REQUESTS_PER_DEVICE; APPROVAL_STATE_ANNOUNCED_PER_DEVICE",
    "log entries about requests": "DENIALS_OF_ANSWERED_REQUESTS; DENIALS_OF_UNANSWERED_REQUESTS",
    "approvals that are kept": "APPROVAL_STATE_NOTES_MAX; APPROVAL_STATE_NOTES_PER_PERSON",
    "collateral": "COLLATERAL_ITEM_MAX; COLLATERAL_SET_BYTES_MAX",
    "versions of a [build]": "BUILD_SERIES_MAX; BUILD_STATEMENT_MAX; PCR_SIGNATURE_FILE_MAX",
    "names of collateral": "COLLATERAL_SET_NAMES_MAX",
    "connections of monitoring": "HTTP_CLIENTS_MAX",
    "submissions": "WITNESS_SERVER_QUEUE_MAX",
    "requests of one key that": "clients.c:WORKING_MAX",
    "connections of one key": "KEY_CONNECTIONS_MAX; PEOPLE_CONNECTIONS_MAX; PEOPLE_CONNECTIONS_MAX; "
                              "ADDRESS_CONNECTIONS_MAX; STRANGER_CONNECTIONS_MAX",
    "requests of one key per minute": "KEY_REQUESTS_PER_MINUTE; STRANGER_REQUESTS_PER_MINUTE",
    "[large values]": "STORE_DIVISOR_PER_OWNER; STORE_DIVISOR_ALL_OWNERS",
    "number of large values": "FILES_PER_OWNER_MAX; payload_files.c:FILES_MAX",
    "uploads of one owner": "UPLOADS_PER_OWNER_MAX; UPLOADS_MAX",
    "pending items of one address": "ADDRESS_ITEMS_MAX; ANONYMOUS_ITEMS_MAX; REQUEST_ITEMS_MAX",
    "size of those items": "ADDRESS_BYTES_MAX; ANONYMOUS_BYTES_MAX; REQUEST_BYTES_MAX",
    "pending items of one role holder": "ROLE_ITEMS_MAX; ROLE_POOL_ITEMS_MAX",
    "groups with equal": "plan_first_policy.c:GROUPS_MAX; plan_first_policy.c:NAMES_MAX",
    "size of a configuration file": "CONFIG_FILE_MAX; CONFIG_OPERATIONS_MAX",
    "samples of missing collateral": "COLLATERAL_MISSING_MAX; COLLATERAL_MISSING_PER_SOURCE_MAX",
    "evidence of one visit": "ATTEST_PIECES_MAX; ATTEST_BYTES_MAX",
    "walks for one secret": "ROUTE_WALKS_MAX",
    "replaced rosters": "ROSTERS_KEPT_MAX",
    "a proxy's URL": "HTTP_PROXY_URL_MAX; CONNECT_REPLY_MAX",
    "walks of one handle": "process.c:WALKS_MAX; QUEUE_ENGINES_MAX",
    "secrets that one walk": "CHAIN_ENVELOPES_MAX",
    "secrets of one `run`": "sources.h:SOURCES_MAX; BINDINGS_COUNT_MAX; CLI_LONG_LIST_MAX",
    "a variable of `run`": "bindings.c:ENV_MAX; VARIABLE_NAME_MAX; FIELD_KEY_MAX; JSON_TEXT_DEPTH_MAX",
    "secrets of one agent": "ACCESS_SECRETS_MAX",
    "keys and secrets that a": "SECRET_CACHE_MAX",
    "a plaintext for a bridge": "VAULT_PLAINTEXT_MAX",
    "items of a batch": "VAULT_BATCH_MAX; VAULT_ENCRYPTED_MAX; VAULT_REQUEST_MAX",
    "requests and answers in a bridge": "WIPED_HEAP_SMALL_MAX + WIPED_HEAP_PAGES_MAX",
    "KMS connections": "GRPC_CONNECTIONS_MAX; GRPC_CALLS_MAX",
    "pending requests": "AGENT_IO_CALLERS_MAX; ONE_USER_MAX",
    "a value that `secret put` reads": "VALUE_STREAM_MAX",
    "repeats of another option": "CLI_LIST_MAX",
    "envelopes that a command": "ENVELOPE_INDEX_MAX",
    "envelopes of one node": "MARGINS_MAX",
    "kinds of envelopes": "POLICY_CONTEXT_GROUPS_MAX",
    "keys in the directory": "publish/keyring.h:KEYRING_MAX",
    "cases": "CASES_MAX",
    "walks that `audit report` lists": "audit_report.c:LISTED_MAX",
    "entries in a proof": "PROOF_ENTRIES_MAX",
}

Macros = dict[str, dict[str, str]]  # name: file: replacement text


def macros() -> Macros:
    found: Macros = {}
    for file in (file for directory in ("common", "node", "orchestrator", "proto") for file in (TOP / directory).rglob("*.[ch]")):
        for name, text in re.findall(r"(?m)^#define (\w+) (.*)", file.read_text().replace("\\\n", " ")):
            found.setdefault(name, {})[str(file)] = text.partition("/*")[0]
    return found


def value(expression: str, known: Macros) -> int:
    def expand(found: re.Match[str]) -> str:
        texts = [text for file, text in known.get(found[2], {}).items() if not found[1] or file.endswith(f"/{found[1]}")]
        if len(texts) != 1:
            raise ValueError(f"{len(texts)} files define {found[0]}; correct ROWS in deploy/man/limits.py")
        return str(value(texts[0], known))

    plain = re.sub(r"\((size_t|uint\d+_t)\)|UINT\d+_C|(?<=\d)(u|ull)\b", "", expression)
    plain = re.sub(r"(?:([a-z_/]+\.[ch]):)?([A-Z]\w+)", expand, plain).strip()
    if not re.fullmatch(r"[\d\s()*/+<-]+", plain):
        raise ValueError(f"{expression} is not a plain number")
    return int(eval(plain.replace("/", "//")))


def written_like(example: str, number: int) -> str:
    """Writes the number in the unit of the example. If the example is a fraction such as 1/16, the number is its divisor."""
    unit = example.partition(" ")[2]
    if number % UNITS[unit] != 0:
        raise ValueError(f"{number} is not a whole number of {unit}; change the unit of '{example}' in limits.md")
    numerator = "1/" if example.startswith("1/") else ""
    return f"{numerator}{number // UNITS[unit]:,} {unit}".rstrip()


def with_current_numbers(rows: list[list[str]]) -> list[list[str]]:
    """Rewrites the second cell of each row. Every row must be in ROWS, except the headings in bold, and the reverse."""
    known, unused, result = macros(), dict(ROWS), []
    for quantity, numbers, *advice in rows:
        if not quantity.startswith("**"):
            beginning = next((one for one in unused if quantity.startswith(one)), None)
            if beginning is None or not all(advice):
                raise ValueError(f"the limit '{quantity}' needs all its cells, and its macros in ROWS of deploy/man/limits.py")
            pairs = zip(numbers.split("; "), unused.pop(beginning).split("; "), strict=True)
            numbers = "; ".join(written_like(example, value(expression, known)) for example, expression in pairs)
        result.append([quantity, numbers, *advice])
    if unused:
        raise ValueError(f"limits.md has no row that begins with '{next(iter(unused))}'")
    return result
