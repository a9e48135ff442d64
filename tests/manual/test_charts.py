"""The charts of bench/README.md show the figures of its tables."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BENCH = Path(__file__).resolve().parents[2] / "bench"


def charts(folder: Path) -> dict[str, str]:
    return {file.name: file.read_text(encoding="utf-8") for file in folder.glob("*.svg")}


class Charts(unittest.TestCase):
    def test_the_committed_charts_are_current(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run([sys.executable, "-B", str(BENCH / "charts.py"), folder], check=True, timeout=60)
            self.assertEqual(charts(BENCH), charts(Path(folder)), "run `python3 bench/charts.py`")
