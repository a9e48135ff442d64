"""Locks between processes."""

import tempfile
import unittest
from pathlib import Path

from mesostack_node import locks


class Locks(unittest.TestCase):
    def test_a_wait_for_a_kept_lock_ends_and_a_released_lock_is_free(self) -> None:
        path = Path(self.enterContext(tempfile.TemporaryDirectory())) / "lock"
        with locks.held(path), self.assertRaisesRegex(TimeoutError, "has kept the lock"), locks.held(path, 0):
            pass
        with locks.held(path, 0):
            self.assertEqual(path.stat().st_mode & 0o777, 0o600)
