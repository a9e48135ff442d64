"""Runs the tests of this folder, or those whose names contain an argument. Prints results as Rust's test harness does."""

import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
FOLDERS = ("node/ingress", "node/watch", "node/encryption", "apps")
sys.path[:0] = [str(HERE.parent.parent / "crates/mesostack/src" / folder) for folder in FOLDERS]
sys.dont_write_bytecode = True


class Result(unittest.TestResult):
    def stopTest(self, test: unittest.TestCase) -> None:
        problems = [text for failed, text in self.failures + self.errors if failed is test]
        print(*problems, f"test ingress::{test.id()} ... {'FAILED' if problems else 'ok'}", sep="\n", flush=True)


def main() -> None:
    loader, result = unittest.TestLoader(), Result()
    loader.testNamePatterns = [f"*{part}*" for part in sys.argv[1:]] or None
    loader.discover(str(HERE)).run(result)
    sys.exit(not (result.testsRun and result.wasSuccessful()))


main()
