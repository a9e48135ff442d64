# An apply on a cluster of an earlier mesostack. The part needs a zone without a cluster, and leaves none.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

tasks_of_takeover() { { addresses web && addresses database; } | sort; }
has_same_tasks() { [ "$(tasks_of_takeover)" = "$1" ]; }
has_same_rows() { [ "$(read_rows)" = "$rows" ]; }

# This program takes over a cluster that the program RELEASED has made.
part_released() {
    local tasks public rows=''
    : "${RELEASED:?set it to the path of an earlier mesostack program}"
    write_file 3 1 'agent_data_disk = "2GB"' '[[cluster.group]]' 'name = "other"' 'agents = 1' \
        '[mesos.agent]' 'resources = { mem = "1GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build by the released program" build_image "$RELEASED"
    need "apply by the released program" "$RELEASED" apply --yes
    check "status before the first apply" mesostack status --wait-healthy 2m
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    need "a web server" soon_says_hello routed web.example
    need "the database starts" and_has_rows start database
    need "the web server has its instances" within 300 has_three
    tasks=$(tasks_of_takeover)
    mesostack credentials --login-file login.toml >/dev/null
    write_small idle 'exec sleep infinity'
    check "a login deploys before the apply" mesostack apps deploy idle.json --login-file login.toml
    write_schedule nightly @daily true
    "$RELEASED" apps start --help >/dev/null 2>&1 ||
        check "a schedule needs the apply" ends_with 1 "mesostack apply" mesostack apps deploy nightly.json
    check "apply under load" fails_no_request apply guide updating-mesostack apply
    check "the masters say their version" ends_with 0 '{"version":' marathon /mesostack/version
    check "a schedule is deployed" mesostack apps deploy nightly.json
    check "the schedule runs" mesostack apps start /shop/nightly
    check "the tasks have kept running" within 60 has_same_tasks "$tasks"
    check "the database has its rows" within 60 has_same_rows
    check "plan has no changes, and the cluster is healthy" guide updating-mesostack check
    check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
}
