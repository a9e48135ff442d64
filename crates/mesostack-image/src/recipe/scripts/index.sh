# A network that has just been made may drop the first packets.
refresh_lists 5 || fail "the build machine gets no package lists: $reason"
