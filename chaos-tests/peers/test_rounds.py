"""Shows that saved runs are never lost or mixed with those of another program."""

import unittest
from argparse import Namespace
from contextlib import redirect_stderr
from io import StringIO

from processes import RunError
from rounds import Rounds, Runs, scratch_directory


class SavedRuns(unittest.TestCase):
    def setUp(self) -> None:
        self.file = self.enterContext(scratch_directory()) / "runs.json"
        self.enterContext(redirect_stderr(StringIO()))
        self.measure(rounds=1, rate=10, resume=False)

    def measure(self, rounds: int, rate: float, resume: bool, program: str = "a") -> Runs:
        arguments = Namespace(rounds=rounds, seconds=1, json=self.file, resume=resume)
        return Rounds(arguments, program=program).run({"hot": lambda _: {"rate": rate}})

    def test_resume_makes_only_the_missing_runs(self) -> None:
        self.assertEqual(self.measure(rounds=2, rate=20, resume=True), {"hot": [{"rate": 10}, {"rate": 20}]})

    def test_resume_refuses_another_program(self) -> None:
        with self.assertRaisesRegex(RunError, "it was measured with"):
            self.measure(rounds=2, rate=20, resume=True, program="b")

    def test_new_measurement_keeps_an_existing_file(self) -> None:
        saved = self.file.read_text()
        with self.assertRaisesRegex(RunError, "add --resume"):
            self.measure(rounds=1, rate=20, resume=False)
        self.assertEqual(self.file.read_text(), saved)
