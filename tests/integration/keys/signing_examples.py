# signing_examples: the examples of the manual's signing.md and of the PKCS#11 module's README.
import datetime
import re
import shlex

from world import TOP

PAGES = "".join((TOP / path).read_text() for path in ("deploy/manual/guides/signing.md", "orchestrator/pkcs11/README.md"))
TYPIST = r"""
import os, pty, sys
def read(fd):
    shown = os.read(fd, 4096)
    if shown.endswith(sys.argv[3].encode()):
        os.write(fd, sys.argv[2].encode() + b"\n")
    return shown
sys.exit(os.waitstatus_to_exitcode(pty.spawn(["bash", "-euo", "pipefail", "-c", sys.argv[1]], read)))
"""


def printed(heading, language="sh"):
    """The blocks in the section with this heading."""
    section = re.split(r"\n##+ ", PAGES.partition(f"# {heading}\n")[2])[0]
    return re.findall(rf"(?s)```{language}(?: host)?\n(.*?)```", section)


PREPARE, = printed("Prepare a release")
APPROVE, VERIFY = printed("Approve and verify")
BUILD = ("git init -q; git -c user.name=build -c user.email=build@example.net commit -q --allow-empty -m 'release 1.4'\n"
         "for number in $(seq 12); do echo $number >app-$number.tar.gz; done")


def hours_left(request):
    """Rounds the time that a row of `approve --json` still waits."""
    return round((datetime.datetime.fromisoformat(request["until"]) - datetime.datetime.now(datetime.timezone.utc)) / datetime.timedelta(hours=1))


def examples(heading, language="sh"):
    """The same without the prefix."""
    return [re.sub("shop(/|%2F)", "", block) for block in printed(heading, language)]


def at_terminal(script, answer, prompt="Password: "):
    """Returns a command that runs the script on a terminal, and types the answer whenever the prompt appears."""
    return shlex.join(["python3", "-c", TYPIST, script, answer, prompt])


def example(heading, language="sh"):
    (block,) = examples(heading, language)
    return block
