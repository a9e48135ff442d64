# Lets each node write the metrics of update-metrics.sh each hour. The package's own timer would write some of these metrics too.
install -D -m 0755 /dev/stdin "$METRICS_PROGRAM" <<<"$METRICS_SCRIPT"
cat >/etc/systemd/system/mesostack-updates.service <<END
# Written by mesostack
[Unit]
Description=Writes metrics about waiting updates

[Service]
Type=oneshot
TimeoutStartSec=20min
Nice=19
OOMScoreAdjust=1000
Environment=TMPDIR=/var/lib/prometheus/node-exporter
ExecStart=/bin/sh -c 'TMPDIR=/tmp $METRICS_PROGRAM --refresh | sponge /var/lib/prometheus/node-exporter/apt.prom'
END
printf '%s\n' '# Written by mesostack' '[Timer]' OnActiveSec=30min OnUnitInactiveSec=45min RandomizedDelaySec=15min \
    '[Install]' WantedBy=timers.target >/etc/systemd/system/mesostack-updates.timer
systemctl --quiet --no-reload disable prometheus-node-exporter-apt.timer
systemctl --quiet --no-reload mask prometheus-node-exporter-apt.timer
systemctl --quiet --no-reload enable mesostack-updates.timer
