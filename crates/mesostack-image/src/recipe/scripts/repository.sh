# Installs restic with its client for SFTP, age for the operators' copies of the key, and the programs for data disks with XFS.
apt-get -q install -- restic openssh-client age xfsprogs || fail "the packages for [repository] could not be installed"
