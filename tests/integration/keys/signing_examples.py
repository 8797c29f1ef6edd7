# signing_examples: the examples of the manual's signing.md and of the PKCS#11 module's README, for networks whose keys have no prefix.
import re

from world import TOP

PAGES = "".join((TOP / path).read_text() for path in ("deploy/manual/guides/signing.md", "orchestrator/pkcs11/README.md"))


def examples(heading, language="sh"):
    """The blocks in the section with this heading."""
    section = re.split(r"\n##+ ", PAGES.partition(f"# {heading}\n")[2])[0]
    return [re.sub("shop(/|%2F)", "", block) for block in re.findall(rf"(?s)```{language}(?: host)?\n(.*?)```", section)]


def example(heading, language="sh"):
    (block,) = examples(heading, language)
    return block
