# Makes systemd-timesyncd pause while the names of its servers do not resolve, as behind a proxy. By itself it pauses only after ten
# failures within 10 s, so slow failures never end. Once it has tried any address, it also pauses at the end of its list.
# So the list ends with 127.0.0.1. Any FallbackNTP replaces the built-in list, which the distribution's file has as a comment.
if [ -e /etc/systemd/timesyncd.conf ]; then
    fallback=$(sed -n 's/^#FallbackNTP=//p' /etc/systemd/timesyncd.conf)
    if grep -qs '^ *FallbackNTP *=' /etc/systemd/timesyncd.conf {/etc,/usr/lib}/systemd/timesyncd.conf.d/*.conf; then fallback=; fi
    mkdir -p /etc/systemd/timesyncd.conf.d
    printf '%s\n' '# Written by mesostack' '[Time]' ConnectionRetrySec=5min "${fallback:+FallbackNTP=$fallback 127.0.0.1}" \
        >>/etc/systemd/timesyncd.conf.d/10-mesostack.conf
fi
