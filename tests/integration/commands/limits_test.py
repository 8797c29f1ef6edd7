#!/usr/bin/python3
# limits_test: every number in the table of deploy/manual/reference/limits.md is that of the macro which sets it.
import pathlib
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "deploy/man"))
import reference  # noqa: E402

PAGE = (reference.REFERENCE / "limits.md").read_text()
ROW = "| nodes in a roster | 1,000 |"


class Limits(unittest.TestCase):
    def test_the_numbers_are_the_sources(self):
        self.assertEqual(PAGE, reference.limits_page(PAGE), "run deploy/man/reference.py")

    def test_a_wrong_number_is_corrected(self):
        self.assertIn(ROW, reference.limits_page(PAGE.replace(ROW, ROW.replace("1,000", "7"))))

    def test_a_row_without_a_macro_is_refused(self):
        with self.assertRaisesRegex(ValueError, "'cats in a roster' needs"):
            reference.limits_page(PAGE.replace(ROW, ROW.replace("nodes", "cats")))


if __name__ == "__main__":
    unittest.main()
