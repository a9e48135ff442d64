# Written by mesostack. Prints metrics about waiting updates, and about a replaced kernel and libraries. Installs nothing.
# With --refresh, the package lists are fetched first, unless that was done in the last 23 hours.
collectors=/usr/share/prometheus-node-exporter-collectors
stamp=/var/lib/apt/mesostack-lists.stamp
if [ "${1:-}" = --refresh ] && [ -z "$(find "$stamp" -mmin -1380 2>/dev/null)" ]; then
    said=$(LC_ALL=C timeout 900 apt-get -q -o APT::Update::Error-Mode=any -o Acquire::Languages=none update 2>&1) ||
        lacks_only_unneeded_lists "$said" && touch "$stamp"
    grep '^[EW]:' <<<"$said" >&2
fi
echo "mesostack_image_built_timestamp_seconds $(date +%s --date "$(grep -o '"built":"[^"]*' /etc/mesostack/manifest.json | cut -d '"' -f 4)")"

# Debian writes /run/reboot-required only with unattended-upgrades. An update can also keep the name of the kernel's file.
running=$(uname -r) is_replaced=0
newest=$(find /boot -maxdepth 1 -regex "/boot/vmlinuz-[^-]*\(-[0-9]+\)?-$(sed -E 's/^[^-]*(-[0-9]+)?-//' <<<"$running")" | sort -V | tail -n 1)
if [ -n "$newest" ] && ! systemd-detect-virt --quiet --container; then
    [ "$newest" = "/boot/vmlinuz-$running" ] && [ "$(stat -c %Z "$newest")" -lt "$(awk '$1 == "btime" { print $2 }' /proc/stat)" ] || is_replaced=1
fi
echo "mesostack_kernel_replaced $is_replaced"

# The collector also lists deleted data below /var/lib, and fails if a process ends while it is read.
{ "$collectors/deleted_libraries.py" || "$collectors/deleted_libraries.py"; } | awk '/^#/ || /library_path="(\/usr)?\/lib/ && /\.so/'
# The collector's count of waiting updates is wrong or missing on some distributions. Ubuntu 22.04 has only apt.sh.
if [ -e "$collectors/apt_info.py" ]; then "$collectors/apt_info.py"; else "$collectors/apt.sh"; fi | grep -v apt_upgrades_pending
# Without lists, apt knows of no update.
fetched=$(stat -c %Y "$stamp" 2>/dev/null)
waiting_updates || fetched=
echo "mesostack_package_lists_timestamp_seconds ${fetched:-0}"
