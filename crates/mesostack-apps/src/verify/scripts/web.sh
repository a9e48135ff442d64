#!/bin/sh
# Prints its user, uses a processor for BUSY_SECONDS, and then answers every HTTP request with TOKEN.
# Meanwhile it looks up OWN_NAME, which exists as soon as the task is healthy.
echo "$TOKEN user $(id -un)"
if [ -n "${OWN_NAME:-}" ]; then
    (until found=$(getent hosts "$OWN_NAME"); do sleep 1; done && echo "$TOKEN resolves to ${found%% *}") &
fi
exec perl - <<'PERL'
use IO::Socket::INET;
$| = 1;
$SIG{PIPE} = 'IGNORE';
my $end = time + $ENV{BUSY_SECONDS};
1 while time < $end;
my $server = IO::Socket::INET->new(LocalPort => $ENV{PORT0}, Listen => 16, ReuseAddr => 1) or die "port $ENV{PORT0}: $!\n";
print "$ENV{TOKEN} listens\n";
while (my $client = $server->accept) {
    while (<$client>) { last if /^\r?$/ }
    print $client "HTTP/1.0 200 OK\r\nContent-Length: ", length $ENV{TOKEN}, "\r\n\r\n$ENV{TOKEN}";
}
PERL
