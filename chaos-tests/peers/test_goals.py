"""Tests the verdicts of `goals.py`."""

import unittest

from goals import check, markdown
from processes import RunError
from ratios import ROWS
from rounds import Runs


class CheckTest(unittest.TestCase):
    def test_a_narrow_miss_is_not_rounded_to_its_limit(self) -> None:
        rows = [row for row in ROWS if row.name == "checkout"]
        runs: Runs = {"new checkout": [{"ops_per_s": 79_700}], "new hot": [{"ops_per_s": 100_000}]}
        with self.assertRaisesRegex(RunError, r"checkout is 0\.797, but must be at least 0\.8"):
            check(rows, runs)
        self.assertRegex(markdown(rows, runs), r"\| 0\.797 \|.*at least 0\.8: missed")
