# A port of the ingress that Marathon assigns to an application, and the remarks about such a port.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

at_listed_port() { curl --noproxy '*' -fsS --max-time 20 "http://$(mesostack output --json | jq -r .public_ip):10000/name"; }
has_no_warning() { mesostack audit --json | jq -e '.warnings == []'; }

# shellcheck disable=SC2016 # the task's shell expands the variables
part_service_ports() {
    apply_with_listed_port
    write_small orders 'echo orders >name; python3 -m http.server $PORT0' '{labels: {HAPROXY_GROUP: "external",
        HAPROXY_0_VHOST: "shop.example", HAPROXY_0_PATH: "/orders", HAPROXY_0_REDIRECT_TO_HTTPS: "true"}}'
    check "a dry run names a port that Marathon can assign" ends_with 2 "if Marathon assigns the service port 10000" \
        mesostack apps deploy orders.json --dry-run
    check "a dry run advises exec" ends_with 2 'write `exec`' mesostack apps deploy orders.json --dry-run
    need "deploy" ends_with 0 "1 of 1" mesostack apps deploy orders.json
    check "the assigned port bypasses the path" within 30 prints orders at_listed_port
    check "apps names the port" ends_with 0 "/orders: port 10000 serves all paths" mesostack apps
    check "audit warns of the port" ends_with 0 "warning: /orders: port 10000 serves all paths" mesostack audit
    write_small named 'echo named >name; exec python3 -m http.server $PORT0' '{labels: {HAPROXY_GROUP: "external", HAPROXY_0_PORT: "10000"}}'
    need "deploy with a label for that port" mesostack apps deploy named.json
    check "the label wins" within 30 prints named at_listed_port
    check "audit has no warning any more" has_no_warning
    need "remove" mesostack apps remove orders named --yes
}
