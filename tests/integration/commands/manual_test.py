#!/usr/bin/python3
# manual_test: the manual names exactly the keys and errors that the sources have.
import pathlib
import re
import unittest

TOP = pathlib.Path(__file__).resolve().parents[3]
MANUAL = TOP / "deploy/manual"
SCHEMAS = {  # page: section: the folder whose source has its keys, and a word of that source alone
    "configuration": {f"{name}.yaml": (folder, f'"{name}/v1"')
                      for name, folder in (("node", "node"), ("tokend", "node"), ("client", "orchestrator"), ("spec", "orchestrator"))},
    "documents": {name: ("common", f"schema {name}_schema = ")
                  for name in ("root", "roster", "inventory", "policy", "envelope", "status", "chain")}}
HEAD = {"enfilade", "network", "version", "issued", "expires"}  # FIELDS_HEAD in common/documents/schema.h


def page(name):
    return (MANUAL / f"{name}.md").read_text()


def index():
    """The pages, in the order of the index."""
    return re.findall(r"(?m)^\| \[[\w-]+\]\(([\w-]+)\.md\) \|", page("README"))


def sections(text):
    """{heading: what stands below it}"""
    return {part.partition("\n")[0]: part.partition("\n")[2] for part in text.split("\n## ")[1:]}


def quoted(text):
    """Every word that stands in backquotes outside of the examples."""
    text = re.sub(r"(?ms)^```.*?^```$", "", text)
    return {word for code in re.findall(r"`([^`\n]+)`", text) for word in re.findall(r"\w+", code)}


def rows(text):
    """The words in the first cells of tables."""
    return quoted("\n".join(re.findall(r"(?m)^\|([^|]*`[^|]*)\|", text)))


def schema(folder, word):
    """(keys, words) that libcyaml takes there: the first argument of each macro in a table of fields, and what enums are spelled."""
    sources = [text for text in (file.read_text() for file in (TOP / folder).rglob("*.c")) if word in text and "cyaml_schema_field_t" in text]
    assert len(sources) == 1, f"{len(sources)} sources in {folder} read {word}"
    text = sources[0]
    if "factors_fields" in text:  # put together from each factor's and each format's own
        files = [*TOP.glob("common/factors/*.c"), *TOP.glob("common/evidence/**/*.c")]
        text += "".join(file.read_text() for file in files)
    tables = re.findall(r"(?s)cyaml_schema_field_t \w+\[[^]]*\] = \{(.*?)\};", text)
    keys = {key for table in tables for key in re.findall(r"[A-Z]\(\s*\"?([a-z_][a-z0-9_]*)\"?\s*[,)]", table)}
    keys |= set(re.findall(r"(?m)^const struct factor_type (\w+)_factor =", text))
    enums = re.findall(r"(?s)cyaml_strval_t \w+\[\] = \{(.*?)\};", text)
    return keys, {word for enum in enums for word in re.findall(r"\{\"(\w+)\"", enum)}


def anchors(text):
    """What GitHub makes of the headings."""
    text = re.sub(r"(?ms)^```.*?^```$", "", text)
    return {re.sub(r"[^\w\- ]", "", head.lower()).replace(" ", "-") for head in re.findall(r"(?m)^#+ (.*)$", text)}


class Pages(unittest.TestCase):
    def test_every_key_stands_in_its_section_and_no_other(self):
        for name, sources in SCHEMAS.items():
            parts = sections(page(f"reference/{name}"))
            for section, (folder, word) in sources.items():
                with self.subTest(f"{name}.md, {section}"):
                    keys, words = schema(folder, word)
                    self.assertGreater(len(keys), 3, "no table of fields that this test can read")
                    common = HEAD if name == "documents" else set()
                    self.assertEqual(keys - common - quoted(parts[section]), set(), "keys that are missing")
                    self.assertEqual(words - quoted(parts[section]), set(), "words that are missing")
                    self.assertEqual(rows(parts[section]) - keys, set(), "keys that the source does not know")

    def test_every_error_stands_below_its_exit_code(self):
        header = (TOP / "common/base/err.h").read_text()
        codes = dict(re.findall(r"EXIT_(\w+) = (\d)", header))
        known = {name.lower().replace("_", "-"): (codes[code], "no" if advice == "NEVER" else advice.lower())
                 for name, advice, code in re.findall(r"X\((\w+), \d+, (\w+), (\w+),", header)}
        told = {}
        for section, text in sections(page("reference/errors")).items():
            number = re.match(r"Exit code (\d)", section)[1]
            told |= {name: (number, again) for name, again in re.findall(r"(?m)^\| `([\w-]+)` \| (\w+) \|", text)}
        self.assertEqual(told, known)

    def test_the_index_has_every_page(self):
        self.assertEqual(sorted(index()), sorted(file.stem for file in MANUAL.glob("*.md") if file.stem != "README"))

    def test_links_lead_somewhere(self):
        found = 0
        for file in [TOP / "README.md", *(file for part in TOP.glob("[a-z]*/") if part.name != "build" for file in part.rglob("*.md"))]:
            for link in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"(?ms)^```.*?^```$", "", file.read_text())):
                path, _, anchor = link.partition("#")
                if "://" in path:
                    continue
                found += 1
                target = (file.parent / path).resolve() if path else file
                self.assertTrue(target.exists(), f"{file}: {link}")
                if anchor:
                    self.assertIn(anchor, anchors(target.read_text()), f"{file}: {link}")
        self.assertGreater(found, 50)


if __name__ == "__main__":
    unittest.main()
