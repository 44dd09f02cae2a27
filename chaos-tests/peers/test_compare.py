"""Tests the verdicts of `compare.py`."""

import unittest

from compare import ONCE, ORDER, check
from processes import RunError
from ratios import ROWS, Row, to_old


class CheckTest(unittest.TestCase):
    def verdict(self, *rates: float) -> None:
        rows = [Row("hot", "The rate", to_old("hot"), least=0.8)]
        check(rows, {"new hot": [{"ops_per_s": rate} for rate in rates], "old hot": [{"ops_per_s": 1000}] * 3})

    def test_one_slow_round_passes_and_two_fail(self) -> None:
        self.verdict(100, 900, 900)
        with self.assertRaisesRegex(RunError, r"The rate is 0\.797, but must be at least 0\.8"):
            self.verdict(100, 797, 900)

    def test_rows_use_exactly_the_known_runs(self) -> None:
        self.assertEqual({figure.run.split()[-1] for row in ROWS for figure in row.figures}, {*ORDER, *ONCE})
