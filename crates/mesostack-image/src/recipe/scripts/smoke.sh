# Run on a machine made from the new template: it came up as itself, and everything is there.
timeout "$(lengthened 300)" cloud-init status --wait >/dev/null || [ $? != 124 ] || fail "cloud-init was still not done after $(lengthened 300) s"
[ "$(hostname)" = "$EXPECTED_HOST" ] || fail "the machine calls itself $(hostname), not $EXPECTED_HOST: cloud-init did not start anew"
[ -s /etc/machine-id ] || fail "the machine got no id of its own"
grep -qF "\"recipe\":\"$RECIPE\"" /etc/mesostack/manifest.json 2>/dev/null ||
    fail "the image does not carry the manifest of recipe $RECIPE: its build did not come to its end"
[ ! -e "$workshop" ] || fail "the build's files are still there"
if [ -e "$KEPT" ]; then
    (cd "$KEPT" && sha256sum --check --strict --quiet SHA256SUMS) || fail "the packages in $KEPT differ from their checksums"
fi
if ! systemd-detect-virt --quiet --container; then
    echo "kernel: $(uname -r)"
    ! grep -qsxF "$(uname -r)" /usr/lib/mesostack/replaced-kernels ||
        fail "the machine has booted the base's kernel $(uname -r), although the build has installed a newer kernel. Correct the base's boot loader, or write updates = false in [image]"
fi
# The boot options of an image with limits or Docker are in force. A container has its host's.
if [ -e /usr/lib/mesostack/cgroups.env ] && ! systemd-detect-virt --quiet --container; then
    env "$(cat /usr/lib/mesostack/cgroups.env)" /usr/lib/mesostack/prepare-cgroups
fi
