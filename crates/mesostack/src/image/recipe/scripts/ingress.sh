# Installs the name servers. The ingress runs them with units of its own; the package's NSD would take the port 53.
apt-get -q install -- dnsmasq-base nsd python3 || fail "the packages for [ingress] could not be installed"
systemctl disable --now nsd.service >/dev/null 2>&1 || true
ln -sf /dev/null /etc/systemd/system/nsd.service
