# fake_evidence: generates evidence and collateral in the vendors' formats under a test CA, as {part: bytes}.
"""It shares no code with the verifiers. Each keyword argument of a generator is one way to make the evidence wrong."""
