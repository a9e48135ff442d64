"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    # File with `Secrets`, which only root can read.
    secrets_file: str
    # Folder with the file USER/NAME for each secret.
    folder: str
    # File that gets the number of the last change, when all users have their files.
    change_file: str
    # The store of `team_secrets`. A secret with a file USER/NAME there is left to that program.
    team_folder: str
