"""The runner of pages fails when a page is wrong, and only then."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from comparison import missing_lines


def passes(page: str, *options: str) -> bool:
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "page.md").write_text(page, encoding="utf-8")
        command = [sys.executable, "-B", str(Path(__file__).resolve().with_name("run_page.py")), "page.md", "simulator", *options]
        return subprocess.run(command, cwd=folder, capture_output=True, timeout=300).returncode == 0


def console(*lines: str) -> str:
    return "\n".join(["```console", *lines, "```\n"])


class Comparison(unittest.TestCase):
    def test_times_addresses_and_left_out_text_may_differ(self) -> None:
        printed = "12:00:01 start: done in 0.7 s: 198.18.77.10\nanother line\n/web   2 of 2   agent-2   running\n"
        self.assertEqual(missing_lines(["start: done in 1 min 3 s: 198.51.100.10", "…", "/web 2 of 2 agent-1 …"], printed), [])

    def test_counts_words_and_their_order_may_not_differ(self) -> None:
        for shown in [["2 of 2"], ["healthy"], ["not healthy", "1 of 2"], ["1 of 2", "1 of 2"], ["1 … healthy"]]:
            self.assertEqual(missing_lines(shown, "1 of 2\nnot healthy\n"), shown[-1:])

    def test_parts_of_words_and_other_ports_differ(self) -> None:
        for shown, printed in [
            ("… healthy", "unhealthy"),
            ("1 …", "12 agents"),
            ("10.0.0.0/8", "0.0.0.0/0"),
            ("10.0.0.1:8080", "10.0.0.1:5050"),
        ]:
            self.assertTrue(missing_lines([shown], printed), shown)


class Runs(unittest.TestCase):
    def test_output_belongs_to_its_own_command(self) -> None:
        self.assertTrue(passes(console("$ printf one", "one", "$ echo two >&2", "two")))
        self.assertFalse(passes(console("$ echo one", "$ echo two", "one")))

    def test_a_command_needs_its_exit_code(self) -> None:
        self.assertTrue(passes(console("$ (exit 3)  # exits with 3")))
        for command in ["false", "false && true", "false; true", "false | cat", "true  # exits with 3", "false  # exits with 3"]:
            self.assertFalse(passes(console(f"$ {command}", "$ true")), command)

    def test_each_line_of_a_script_counts(self) -> None:
        self.assertFalse(passes("```sh\nfalse && true\ntrue\n```\n"))

    def test_files_and_long_commands(self) -> None:
        file = "```yaml simulator\n# web.yaml\nid: web\n```\n"
        self.assertTrue(passes(file + console("$ cat >more <<'END'", "$ a", "END", "$ cat more \\", "  web.yaml", "id: web")))

    def test_a_command_without_an_end_is_interrupted(self) -> None:
        self.assertTrue(passes(console("$ echo watching; sleep 600  # runs until Ctrl-C", "watching")))

    def test_a_wrong_name_fails(self) -> None:
        self.assertFalse(passes(console("$ true"), "other"))
