"""Shortens the elections of Mesos and Marathon. systemd runs this program before and after these daemons."""
