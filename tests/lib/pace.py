# pace: how long real hardware takes to make one piece of evidence. Every stand-in for an attester waits that long.
import time

SECONDS = {
    "snp": 2,  # Linux waits this long when the host throttles reports, and go-sev-guest always does.
    "tdx": 1,  # Linux polls for the quote once a second.
    "tpm2": 0.2,  # The median that Chrome measured for the signatures of hardware TPMs.
}


def seconds(evidence_format):
    """No figures are published for the other formats and for the issuers of tokens, so they are assumed to be as slow as a TPM."""
    return SECONDS.get(evidence_format, SECONDS["tpm2"])


def wait(evidence_format, pieces=1):
    time.sleep(pieces * seconds(evidence_format))
