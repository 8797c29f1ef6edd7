# page_output: compares the output that a page shows with what its commands have printed.
import re


def blocks(text, mark="text output"):
    return re.findall(rf"(?ms)^```{mark}\n(.*?)^```$", text)


def is_printed(block, output):
    """Whether the output has the block's lines, one after the other. `…` stands for any text, and for any lines if it has a line to itself.
    The width of a gap does not matter."""
    lines = (r"(?:.*\n)*?" if line == "…" else " *" + r" +".join(re.escape(word).replace("…", ".*") for word in line.split()) + r"\n"
             for line in block.splitlines())
    return re.search("(?m)^" + "".join(lines), output) is not None
