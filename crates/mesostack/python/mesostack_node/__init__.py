"""The programs that mesostack runs on nodes. They need Python 3.10 and its standard library.

`watch`, `elections`, `follower` and `encryption` are programs with settings, and `enter_task` is sent with a command.
The other modules are shared. No program imports another program.
"""
