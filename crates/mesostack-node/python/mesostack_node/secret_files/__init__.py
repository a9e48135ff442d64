"""Gives the users of an agent the files of their secrets. Each set-up of the agent runs it as root."""
