# shellcheck shell=sh
set -e
cloud-init status --wait >/dev/null
mkdir -p /etc/default/grub.d
# With norandmaps, programs keep their addresses, so that QEMU does not translate their code again at each start.
cat >/etc/default/grub.d/50-test.cfg <<'END'
GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX systemd.unified_cgroup_hierarchy=0 norandmaps"
END

cat >/root/report <<'END'
echo >>/root/boots
modprobe -a overlay br_netfilter veth nf_tables && modules=loaded
echo "seen: kernel=$(uname -r | cut -d- -f3-) modules=$modules memory=$(stat -f -c %T /sys/fs/cgroup/memory)" \
    "root=$(findmnt -no FSTYPE /) bytes=$(blockdev --getsize64 /dev/nvme0n1) boots=$(wc -l </root/boots)" >/dev/console
END
cat >/etc/systemd/system/report.service <<'END'
[Unit]
DefaultDependencies=no
After=systemd-remount-fs.service
Before=cloud-init-local.service
[Service]
Type=oneshot
ExecStart=/bin/sh /root/report
[Install]
WantedBy=sysinit.target
END
mkdir -p /etc/systemd/system/systemd-logind.service.d
cat >/etc/systemd/system/systemd-logind.service.d/report.conf <<'END'
[Service]
ExecStartPost=+/bin/sh -c 'echo the power button works >/dev/console'
END
systemctl enable report.service
# Each stage of cloud-init takes many seconds on an emulated processor. The test needs only the first two.
systemctl mask cloud-config.service cloud-final.service
