#!/usr/bin/python3
# first_test: the example at the top of tests/integration/README.md works as printed.
import pathlib
import re
import tempfile
import unittest

import world

README = (world.TOP / "tests/integration/README.md").read_text(encoding="utf-8")


def block(language):
    return re.search(rf"(?ms)^```{language}\n(.*?)^```$", README)[1]


class FirstTest(unittest.TestCase):
    def test_the_example_passes(self):
        directory, name = re.search(r"Save this as `tests/integration/(\w+)/(\w+)_test.py`", README).groups()
        self.assertEqual(block("cmake"), f"enf_test({directory}.{name} PYTHON {name}_test.py)\n")
        self.assertTrue((world.TOP / "tests/integration" / directory / "CMakeLists.txt").exists())

        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), f"{name}_test.py")
        file.write_text(block("python"), encoding="utf-8")
        done = world.execute([world.TOP / "tests/py", file])
        self.assertEqual(done.code, 0, done.err)
        self.assertIn("Ran 1 test", done.err)


if __name__ == "__main__":
    unittest.main()
