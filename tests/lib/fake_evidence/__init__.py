"""makers: evidence and collateral in the vendors' formats under a CA of our own, as {part: bytes}.

They share no code with the verifiers. Each keyword of a maker is one way to get the evidence wrong.
"""
