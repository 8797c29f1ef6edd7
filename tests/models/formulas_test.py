#!/usr/bin/python3 -B
"""Every label that the product hashes under is in formulas.py, and the C code, the models and the Python reference agree on its fields."""
import ast
import functools
import pathlib
import re
import unittest

import formulas
import walk

TOP = pathlib.Path(__file__).resolve().parents[2]
PROTOCOL = {**formulas.MODELLED, **{label: fields for label, (fields, _) in formulas.NOT_MODELLED.items()}}
DEFINITION = ("common/crypto/hash.c", "common/crypto/hash.h")
CONTEXT = "common/walk/context.c"
COMMENT_OR_STRING = re.compile(r'''/\*.*?\*/|//[^\n]*|("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')''', re.S)


@functools.lru_cache(maxsize=None)
def product_sources():
    files = [p for folder in ("common", "node", "orchestrator", "proto") for p in (TOP / folder).rglob("*.[ch]")]
    return {str(p.relative_to(TOP)): p.read_text(encoding="utf-8") for p in files}


def reference_sources():
    files = (TOP / "tests/vectors/python/enfilade_ref").glob("*.py")
    return {p.name: p.read_text(encoding="utf-8") for p in files if not p.name.startswith("vectors")}


def field_name(arguments):
    """The last word of an expression that is not a macro, an index or a length: `f->lock[i]` is `lock`."""
    expression = re.sub(r"\[[^]]*\]|\bsizeof\([^)]*\)", "", arguments)
    words = [word for word in re.findall(r"[A-Za-z_]\w*", expression) if not word.isupper()]
    return words[-1] if words else expression.strip()


def hashes_in(text):
    """(labels, fields) for each th_begin up to its th_finish. A field is whatever a call passes after the hash's variable."""
    for start in re.finditer(r"(?:(\w+)\s*=\s*)?\bth_begin\s*\(([^;]*);", text):
        body = re.split(r"\bth_finish|\n}", text[start.end():])[0]
        added = re.findall(r"\w\(%s,([^;]*)\);" % start[1], body)
        yield re.findall(r'"([^"]*)"', start[2]), [field_name(arguments) for arguments in added]


def names(label):
    return PROTOCOL[label].replace("*", "").split()


def fields_agree(labels, fields):
    """One function may compute several formulas. Then each has some of its fields, in order, and together they have all."""
    if len(labels) == 1:
        return fields == names(labels[0])
    in_order = all([field for field in fields if field in names(label)] == names(label) for label in labels)
    return in_order and set(fields) == {field for label in labels for field in names(label)}


def product_problems(sources):
    problems, seen = [], set()
    for path, source in sorted(sources.items()):
        if path in DEFINITION or not ("th_begin" in source or "enfilade/v1/" in source):
            continue
        text = COMMENT_OR_STRING.sub(lambda match: match[1] or " ", source)
        for label in re.findall(r'"enfilade/v1/([^"]*)"', text):
            if label not in formulas.KEY_DERIVATIONS:
                problems.append(f"{path}: the key derivation {label} is not in tests/models/formulas.py")
        for labels, fields in hashes_in(text):
            if not labels:  # a variable: any string of this file that looks like a label counts as one, with unknown fields
                labels, fields = re.findall(r'"([a-z][a-z0-9/-]*)"', text), None
            if not labels:
                problems.append(f"{path}: a label that is not written in this file")
            keys = [(path, label) if (path, label) in formulas.LOCAL else label for label in labels]
            seen.update(keys)
            unknown = [key for key in keys if key not in PROTOCOL and key not in formulas.LOCAL]
            problems += [f"{path}: {key} is not in tests/models/formulas.py: model it, or say there why not" for key in unknown]
            shared = [key for key in keys if key in PROTOCOL]
            if shared and not unknown and fields is not None and not fields_agree(shared, fields):
                problems.append(f"{path}: {' / '.join(shared)} hashes `{' '.join(fields)}`, not the fields in tests/models/formulas.py")
    gone = (set(PROTOCOL) | set(formulas.LOCAL)) - seen - formulas.PLANNED
    return problems + [f"the product no longer has {key}" for key in sorted(gone, key=str)]


def reference_problems(sources):
    """The reference has each formula with as many fields. Vectors and walks show that the bytes are the same."""
    calls, problems = {}, []
    for source in sources.values():
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Call) and getattr(node.func, "attr", "") in ("th", "th512") and isinstance(node.args[0], ast.Constant):
                calls.setdefault(node.args[0].value, []).append([isinstance(a, ast.Starred) for a in node.args[1:]])
    for label, fields in PROTOCOL.items():
        shape = [False] * sum("*" not in field for field in fields.split()) + [True] * ("*" in fields)
        if label not in calls or any(call != shape for call in calls[label]):
            problems.append(f"the Python reference lacks {label}, or hashes other fields than `{fields}`")
    problems += [f"only the Python reference has {label}" for label in calls if label not in PROTOCOL]
    text = "".join(sources.values())
    return problems + [f"the Python reference lacks the key derivation {label}" for label in formulas.KEY_DERIVATIONS
                       if f'b"enfilade/v1/{label}"' not in text]


class Formulas(unittest.TestCase):
    maxDiff = None

    def test_the_product_has_the_listed_formulas_and_no_other(self):
        self.assertEqual(product_problems(product_sources()), [])

    def test_the_reference_has_every_formula_of_the_protocol(self):
        self.assertEqual(reference_problems(reference_sources()), [])

    def test_each_modelled_formula_is_in_the_clauses_of_a_proof(self):
        proofs = "".join(walk.make(name) for name, _, _, attack in walk.VARIANTS if not attack)
        self.assertEqual([label for label in formulas.MODELLED if not re.search(formulas.symbol(label) + r"_\d+\(", proofs)], [])


class NegativeControls(unittest.TestCase):
    """The checks above fail for each kind of change that they are there to notice."""

    def changed(self, sources, path, old, new):
        self.assertIn(old, sources[path])
        return {**sources, path: sources[path].replace(old, new, 1)}

    def test_changes_of_the_product(self):
        sources = product_sources()
        begin, first, second = 'th_begin("lock");', "\n    th_add(t, a);", "\n    th_add(t, node);"
        for old, new, said in ((begin, 'th_begin("brand-new");', "brand-new is not in"),
                               (begin, 'th_begin("brand-new");', "no longer has lock"),
                               (begin, 'th_begin(x ? "lock" : "brand-new");', "brand-new is not in"),
                               (begin, 'th_begin(label); label = "brand-new";', "brand-new is not in"),
                               (begin, begin + " th_add_u64(t, more);", "lock hashes `more a node`"),
                               (begin, begin + " add_more(t, f);", "lock hashes `f a node`"),
                               (begin + first, begin, "lock hashes `node`"),
                               (begin + first + second, begin + second + first, "lock hashes `node a`"),
                               ("th_add(t, f->pin);", ";", "pinned-share"),
                               (begin, begin + ' expand("enfilade/v1/brand-new");', "key derivation brand-new")):
            with self.subTest(new=new):
                self.assertIn(said, "\n".join(product_problems(self.changed(sources, CONTEXT, old, new))))

    def test_a_formula_in_a_new_file(self):
        for label, said in (('"brand-new"', "brand-new is not in"), ("label", "a label that is not written in this file")):
            added = {**product_sources(), "node/new.c": f"void f(void)\n{{\n    struct th *h = th_begin({label});\n}}\n"}
            self.assertIn(f"node/new.c: {said}", "\n".join(product_problems(added)))

    def test_changes_of_the_reference(self):
        for old, new, said in (('"lock", a, node', '"lock", a', "lacks lock"), ('"lock", a', '"latch", a', "lacks lock"),
                               ("enfilade/v1/dek", "dek", "lacks the key derivation dek")):
            with self.subTest(new=new):
                self.assertIn(said, "\n".join(reference_problems(self.changed(reference_sources(), "walk.py", old, new))))

    def test_a_model_that_leaves_out_a_field(self):
        with self.assertRaisesRegex(ValueError, "differ in: node"):
            formulas.th("lock", a="n1")


if __name__ == "__main__":
    unittest.main()
