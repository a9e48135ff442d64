# Installs the name servers. The ingress runs them with units of its own; the package's NSD would take the port 53.
# Unless this file exists, the package makes private keys, which all nodes would share.
install -D /dev/null /etc/nsd/nsd_control.key
apt-get -q install -- dnsmasq-base nsd python3 || fail "the packages for [ingress] could not be installed"
rm /etc/nsd/nsd_control.key
systemctl disable --now nsd.service >/dev/null 2>&1 || true
ln -sf /dev/null /etc/systemd/system/nsd.service
