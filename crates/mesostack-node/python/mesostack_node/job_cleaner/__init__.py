"""Removes the applications of `mesostack apps run` that their client has left behind. A timer runs it on each master."""
