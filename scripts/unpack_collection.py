"""Unpacks only ngine_io.cloudstack from Ansible's wheel into this Python's packages: unpack_collection.py WHEEL"""

import sys
import sysconfig
import zipfile

with zipfile.ZipFile(sys.argv[1]) as wheel:
    names: list[str] = [name for name in wheel.namelist() if "/ngine_io/cloudstack/" in name]
    wheel.extractall(sysconfig.get_path("purelib"), names)
