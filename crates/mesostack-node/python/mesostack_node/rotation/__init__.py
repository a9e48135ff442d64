"""The rotation of the tasks' output on an agent: the contents of a large `stdout` move to `stdout.1`, and likewise for `stderr`.

Mesos' own module for logrotate is missing in some packages, and logrotate's `copytruncate` loses the lines that a task
writes between the copy and the truncation. So a rotation copies the start of the file, and lets the kernel remove that
start.

`sandboxes` finds the files, and `output` rotates one file. `offsets` tells readers what a rotation has deleted, and
`job_output` handles the files of jobs.
"""
