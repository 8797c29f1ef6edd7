# tpm_relay: relays the TCTI `cmd` to a swtpm, and imitates other TPMs on the way. Usage: tpm_relay.py SOCKET BEHAVIOUR...
"""hardware: it reports a hardware vendor. rsa: it has no P-256. once, always: PCR 10 is extended before the first quote, or before every quote.
busy: it accepts each command only at the fourth try. stuck: it never accepts a quote. maker=NAME: it reports that maker.
no-rsa: it derives no RSA key. fails=CODE: it answers each derivation with that code."""
import itertools
import socket
import sys

CREATE_PRIMARY, QUOTE, GET_CAPABILITY, TEST_PARMS = 0x131, 0x158, 0x17a, 0x18a
EXTEND = bytes.fromhex("8002 00000041 00000182 0000000a 00000009 40000009 0000 00 0000"
                       "00000001 000b") + bytes(32)
P256, NO_CURVE = bytes.fromhex("0003 0010"), bytes.fromhex("8001 0000000a 000001e6")
RSA_2048 = bytes.fromhex("0800 00000000")
AGAIN = [bytes.fromhex(f"8001 0000000a 00000{code}") for code in ("922", "908", "90a")]  # retry, yielded, testing
excuses = itertools.cycle([*AGAIN, None])
moods = set(sys.argv[2:])


def receive(stream):
    head = stream.read(6)
    return head and head + stream.read(int.from_bytes(head[2:], "big") - 6)


def ask(command):
    with socket.socket(socket.AF_UNIX) as line, line.makefile("rb") as answers:
        line.connect(sys.argv[1])
        line.sendall(command)
        return receive(answers)


def answer(command):
    code = int.from_bytes(command[6:10], "big")
    if "busy" in moods and (excuse := next(excuses)):
        return excuse
    if code == QUOTE and "stuck" in moods:
        return AGAIN[0]
    if code == QUOTE and moods & {"once", "always"}:
        moods.discard("once")
        ask(EXTEND)
    if code in (CREATE_PRIMARY, TEST_PARMS) and "rsa" in moods and P256 in command:
        return NO_CURVE
    if code == CREATE_PRIMARY and "no-rsa" in moods and RSA_2048 in command:
        return NO_CURVE
    if code == CREATE_PRIMARY and (failure := next((mood[6:] for mood in moods if mood.startswith("fails=")), None)):
        return bytes.fromhex(f"8001 0000000a 00000{failure}")
    if code == GET_CAPABILITY and "hardware" in moods:
        maker = next((mood[6:] for mood in moods if mood.startswith("maker=")), "IBM")
        return ask(command).replace(b"SW  ", b"SLB9").replace(b"IBM\0", maker.encode().ljust(4, b"\0"))
    return ask(command)


while question := receive(sys.stdin.buffer):
    sys.stdout.buffer.write(answer(question))
    sys.stdout.buffer.flush()
