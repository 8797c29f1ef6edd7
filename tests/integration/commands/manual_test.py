#!/usr/bin/python3
# manual_test: the manual agrees with the sources, its links lead somewhere, and its pages stay short. It runs only `--help`.
import functools
import re
import subprocess
import sys
import unittest

import releases
from wording import FURTHER_TERMS
from world import BIN, TOP

sys.path.append(str(TOP / "deploy/man"))
import reference  # noqa: E402

MANUAL = TOP / "deploy/manual"
REFERENCE = sorted(reference.REFERENCE.glob("*.md"))
GUIDES = sorted(set(MANUAL.rglob("*.md")) - set(REFERENCE))
DIRECTORIES = ("common", "deploy", "docker", "node", "orchestrator", "proto", "tests")
SCHEMAS = {  # page: section: the directory whose source has its keys, and a word of that source alone
    "configuration": {f"{name}.yaml": (directory, f'"{name}/v1"') for name, directory in
                      (("node", "node"), ("tokend", "node"), ("client", "orchestrator"), ("agent", "orchestrator"), ("spec", "orchestrator"))},
    "documents": {name: ("common", f"schema {name}_schema = ") for name in ("root", "roster", "inventory", "chain")},
    "formats": {name: ("common", f"schema {name}_schema = ") for name in ("envelope", "status", "record")}}
FORMATS = TOP / "common/documents/FORMATS.md"  # of the documents that nobody writes by hand
HEAD = {"enfilade", "network", "version", "issued", "expires"}  # FIELDS_HEAD in common/documents/schema.h
RELEASE = r"(?i)\b(?:releases?|version|from|since|before|after|until|up to|in|of|with) 0\.%s\b(?![.\d]*\s*(?:s|ms|seconds|%%|[KMG]i?B)\b)"
ANY_RELEASE = RELEASE % r"[1-9]\d?"
EARLIER_MINORS = "|".join(release.partition(".")[2] for release in releases.COMMITS if release != releases.LAST)
EARLIER_RELEASE_OR_LEVEL = RELEASE % f"(?:{EARLIER_MINORS})" + r"|\blevels? [1-9]\d?\b|--level\b|\b(?:raise the|network's|protocol) level\b"
ABOUT_RELEASES = (MANUAL / "upgrading.md", reference.REFERENCE / "earlier-releases.md")
# The only words elsewhere that may name a release before the last one or a level. Each must occur, and says which stored data is read.
STORED_DATA = ("# accept-sshsig: level 9", "Entries that release 0.3 or an earlier one stored", "In entries stored before release 0.6",
               "Rows that were stored before release 0.10")
OUTPUT_TERMS = ("roster", "inventory", "holder", "denial", "token key")  # everyday commands print them
FILE_BASED = r"\bnetwork init\b|\blocalnet\b|(?:enfilade |`)seal\b[^`\n]* --|enfilade seal\b|\bdocument sign\b|\b[0-9a-f]{32}\b|\benvelope: "


def without_blocks(text, language=r"[^\n]*"):
    return re.sub(rf"(?ms)^ *```{language}\n.*?^ *```$", "", text)


def sections(text):
    """{heading: what stands below it}"""
    return {part.partition("\n")[0]: part.partition("\n")[2] for part in text.split("\n## ")[1:]}


def quoted(text):
    """Every word that stands in backquotes outside of the examples."""
    return {word for code in re.findall(r"`([^`\n]+)`", without_blocks(text)) for word in re.findall(r"\w+", code)}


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


def leads_somewhere(target, anchor):
    """Whether the file exists, and has a heading of which GitHub makes this anchor."""
    if not anchor or not target.is_file():
        return target.exists()
    headings = re.findall(r"(?m)^#+ (.*)$", without_blocks(target.read_text()))
    return anchor in {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links(file):
    """(file, anchor) for each link of a Markdown file that stays in the repository."""
    for link in re.findall(r"\]\(([^)\s]+)\)", without_blocks(file.read_text())):
        path, _, anchor = link.partition("#")
        if "://" not in path:
            yield ((file.parent / path).resolve() if path else file), anchor


def main_path():
    listed = sections((MANUAL / "README.md").read_text())["The main path"]
    return [TOP / "README.md", *(MANUAL / page for page in re.findall(r"\]\((\S+\.md)\)", listed))]


def prose(page):
    return re.sub(r"`[^`]*`|\]\([^)]*\)", "", without_blocks(page.read_text()))


@functools.cache
def text_files():
    """{file: its text, in which adjacent C strings are joined}, for all text files but the fuzzers' inputs"""
    found = {}
    for file in [TOP / "README.md", *(file for directory in DIRECTORIES for file in (TOP / directory).rglob("*"))]:
        data = file.read_bytes() if "corpus" not in file.parts and file.is_file() else b"\0"
        if b"\0" not in data:
            found[file] = re.sub(r'"\n\s*"', "", data.decode(errors="replace"))
    return found


def help_texts():
    """{command: its help}, for every program and every command of `enfilade`"""
    def output(program, *words):
        return subprocess.run([BIN / program, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=60, check=False).stdout

    commands = [program.name for program in BIN.glob("enfilade*")]
    commands += [f"enfilade {path}" for path in output("enfilade", "help", "--list").splitlines()]
    return {command: output(*command.split(), "--help") for command in commands}


class Pages(unittest.TestCase):
    maxDiff = None

    def assert_none(self, faults):
        if faults:
            self.fail("\n" + "\n".join(faults).replace(f"{TOP}/", ""))

    def assert_documents(self, source, text, tables, common=frozenset()):
        keys, words = schema(*source)
        self.assertGreater(len(keys), 3, "no table of fields that this test can read")
        self.assertEqual(keys - common - quoted(text), set(), "keys that are missing")
        self.assertEqual(words - quoted(text), set(), "words that are missing")
        self.assertEqual(rows(tables) - keys, set(), "keys that the source does not know")

    def test_every_key_stands_in_its_section_and_no_other(self):
        for name, sources in SCHEMAS.items():
            parts = sections((FORMATS if name == "formats" else reference.REFERENCE / f"{name}.md").read_text())
            for section, source in sources.items():
                with self.subTest(f"{name}.md, {section}"):
                    self.assert_documents(source, parts[section], parts[section], set() if name == "configuration" else HEAD)

    def test_every_key_of_a_policy_is_documented(self):
        text = (reference.REFERENCE / "policy.md").read_text()
        self.assert_documents(("common", "schema policy_schema = "), text, sections(text)["Top level"] + sections(text)["Stages"], HEAD)

    def test_the_generated_tables_are_current(self):
        for name, rewrite in reference.PAGES.items():
            with self.subTest(name):
                text = (reference.REFERENCE / name).read_text()
                self.assertEqual(text, rewrite(text), "run deploy/man/reference.py")

    def test_the_index_has_every_page(self):
        """The cards of a directory may be listed on the guide that has its name."""
        index = MANUAL / "README.md"
        listed = {target for target, _ in links(index)} | {index}
        for guide in (MANUAL / "emergencies.md", MANUAL / "guides/leaving.md", MANUAL / "guides/platforms.md"):
            listed |= {target for target, _ in links(guide) if target.parent == MANUAL / guide.stem}
        self.assert_none([f"{page} is not in the index" for page in GUIDES + REFERENCE if page not in listed])

    def test_links_lead_somewhere(self):
        found = [(file, *link) for file in text_files() if file.suffix == ".md" for link in links(file)]
        self.assertGreater(len(found), 200)
        self.assert_none([f"{file}: {target}#{anchor}" for file, target, anchor in found if not leads_somewhere(target, anchor)])

    def test_no_link_leaves_the_manual(self):
        """The packages install it without the sources."""
        self.assert_none([f"{page}: {target}" for page in GUIDES + REFERENCE for target, _ in links(page) if MANUAL not in target.parents])

    def test_the_architecture_names_directories_that_exist(self):
        text = (TOP / "deploy/ARCHITECTURE.md").read_text()
        named = set(re.findall(rf"`((?:{'|'.join(DIRECTORIES)})/[\w/]*)`", text))
        self.assertLessEqual({f"{directory}/" for directory in DIRECTORIES}, named)
        self.assert_none([name for name in sorted(named) if not (TOP / name).exists()])

    def test_pages_that_are_named_in_messages_units_alerts_and_comments_exist(self):
        """A path is relative to the manual, to the file or to the repository. A bare name may be that of any Markdown file."""
        files, faults, count = text_files(), [], 0
        pages = [file for file in files if file.suffix == ".md"]
        for file, text in files.items():
            is_test = TOP / "tests" in file.parents  # tests also name files that they create, and the sources of samples
            text = "\n".join(line for line in text.splitlines() if ".md" in line)
            text = re.sub(r"https?://\S+|\]\([^)]*\)|\S+ in github\.com", "", text)
            for whole, anchor in re.findall(r"(?<![\w./{}$*@-])((?!-)[A-Za-z0-9./-]+\.md)\b(?:#([\w-]+))?", text):
                path = re.sub(r".*(manual|doc/enfilade)/", "", whole)
                if path != whole:
                    candidates = [MANUAL / path]
                elif is_test:
                    continue
                else:
                    candidates = [MANUAL / path, file.parent / path, TOP / path, *(page for page in pages if page.name == path)]
                count += 1
                if not any(leads_somewhere(target, anchor) for target in candidates):
                    faults.append(f"{file}: {whole}#{anchor}")
        self.assertGreater(count, 50)
        self.assert_none(faults)

    def test_man_pages_that_are_named_are_built(self):
        built = set(re.findall(r"(?:from_\w+\(|generated\(man/)([\w.-]+)[ .](\d)\b", (TOP / "deploy/CMakeLists.txt").read_text()))
        named = {(file, *page) for file, text in text_files().items() if TOP / "tests" not in file.parents
                 for page in re.findall(r"(?<![\w-])((?:lib)?enfilade[\w.-]*)\((\d)\)", text) + re.findall(r"\.Xr ((?:lib)?enfilade\S*) (\d)", text)}
        self.assertGreater(len(named), 10)
        self.assert_none([f"{file}: {name}({number})" for file, name, number in sorted(named) if (name, number) not in built])

    def test_no_table_or_list_was_joined_into_a_paragraph(self):
        self.assert_none([f"{page}: {line[:60]}" for page in (*GUIDES, *REFERENCE) for line in page.read_text().splitlines()
                          if re.search(r"\| \|---|^- .*\. - [A-Z]", line)])

    def test_the_pages_are_short(self):
        """The guides are all pages outside the reference but upgrading.md."""
        guides = [page for page in GUIDES if page != MANUAL / "upgrading.md"]
        for name, pages, limit in (("main path", main_path(), 10105), ("README.md", [TOP / "README.md"], 944), ("guides", guides, 50073),
                                   ("whole manual", GUIDES + REFERENCE, 97564),
                                   ("performance.md", [reference.REFERENCE / "performance.md"], 1324)):
            with self.subTest(name):
                self.assertLessEqual(sum(len(page.read_text().split()) for page in pages), limit, "words, as `wc -w` counts them")

    def test_the_top_directory_has_only_the_main_path(self):
        pages = {page.name for page in main_path() if page.parent == MANUAL}
        others = {"README.md", "upgrading.md", "stages.png", "emergencies", "guides", "leaving", "platforms", "reference"}
        self.assertLessEqual(len(pages), 9)
        self.assertEqual({entry.name for entry in MANUAL.iterdir()}, pages | others)

    def test_the_main_path_has_few_terms(self):
        """A term is in italics where it is explained. README.md also uses the field's words, and how-it-works.md says once what they mean."""
        terms = [term.lower().removesuffix("s") for page in main_path() for term in re.findall(r"(?<!\*)\*(\w[\w\s]*)\*(?!\*)", prose(page))]
        self.assertLessEqual({"workload", *OUTPUT_TERMS}, set(terms))
        self.assertLessEqual(len(set(terms) - {"attestation chain", *OUTPUT_TERMS}), 25, terms)
        self.assertCountEqual(terms, set(terms), "each is explained once")

        further = [(page.name, term) for page in main_path() for term in re.findall(FURTHER_TERMS, prose(page))]
        self.assertEqual({term for name, term in further if name == "README.md"}, {"chain", "ledger"})
        self.assertEqual([found for found in further if found[0] != "README.md"],
                         [("how-it-works.md", term) for term in ("chain", "ledger", "roster", "inventory", "holder")])

    def only_on(self, allowed, pattern):
        """The programs' output, in ```text blocks, is not searched. upgrading.md may name anything that has changed."""
        self.assertRegex((MANUAL / allowed).read_text(), pattern)
        self.assert_none([f"{page}: {words}" for page in GUIDES if page not in (MANUAL / allowed, MANUAL / "upgrading.md")
                          for words in re.findall(pattern, re.sub(r"\s+", " ", without_blocks(page.read_text(), "text")))])

    def test_only_the_guide_on_upgrading_names_releases(self):
        self.only_on("upgrading.md", ANY_RELEASE)

    def test_no_other_page_and_no_help_names_an_earlier_release_or_a_level(self):
        pages = {page: page.read_text() for page in (TOP / "README.md", *GUIDES, *REFERENCE) if page not in ABOUT_RELEASES}
        texts = {name: " ".join(text.split()) for name, text in (pages | help_texts()).items()}

        self.assertRegex(ABOUT_RELEASES[1].read_text(), EARLIER_RELEASE_OR_LEVEL)
        self.assert_none([f"nothing says '{words}'" for words in STORED_DATA if not any(words in text for text in texts.values())])

        faults = []
        for name, text in texts.items():
            rest = re.sub("|".join(map(re.escape, STORED_DATA)), "", text)
            faults += [f"{name}: {rest[max(0, found.start() - 60):found.end() + 40]}" for found in re.finditer(EARLIER_RELEASE_OR_LEVEL, rest)]
        self.assert_none(faults)

    def test_only_the_guide_for_air_gapped_sites_sets_up_seals_and_signs_with_files(self):
        self.only_on("guides/air-gapped.md", FILE_BASED)


if __name__ == "__main__":
    unittest.main()
