"""Runs the tests of this folder, or those whose names contain an argument. Prints results as Rust's test harness does."""

import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
sys.dont_write_bytecode = True


class Result(unittest.TestResult):
    def stopTest(self, test: unittest.TestCase) -> None:
        problems = [text for failed, text in self.failures + self.errors if failed is test]
        result = "FAILED" if problems else "left out" if any(one is test for one, _ in self.skipped) else "ok"
        print(*problems, f"test mesostack_node::{test.id()} ... {result}", sep="\n", flush=True)


def main() -> None:
    loader, result = unittest.TestLoader(), Result()
    loader.testNamePatterns = [f"*{part}*" for part in sys.argv[1:]] or None
    loader.discover(str(HERE)).run(result)
    sys.exit(not (result.testsRun and result.wasSuccessful()))


main()
