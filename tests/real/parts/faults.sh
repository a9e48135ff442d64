# The seeded run of faults in tests/faults, on a cluster with real programs.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# This program reads the nodes that the released program has set up, and no request fails while it takes them over.
takes_over_under_requests() {
    local public failures
    check "status of the released nodes" mesostack status --wait-healthy 2m
    check "audit of the released nodes" mesostack audit
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    need "an application answers" soon_says_hello routed web.example
    # Released nodes lack some services, which start for the first time. Marathon restarts for the pause of its collector.
    check "no request fails during the first apply of this program" \
        restarts_only '(marathon|mesos-gateway|mesostack-(scheduler|upkeep|watch|follower|resolver|launches|rotation|group-filter|encryption|encryption-rules)).service' \
        fails_no_request "first apply" mesostack apply --yes
    sed -i 's/^\[ingress\]$/&\nnames = ["web.example"]/' mesostack.toml
    check "a new certificate restarts nothing" restarts_only none fails_no_request "a new certificate" mesostack apply --yes
    log_in
    check "the new certificate is served" within 10 says_hello secure web.example cluster.pem
    remove web
}

# container_after SCRIPT: runs a script on master-1, restarts its Marathon, and prints the id of the running container.
container_after() {
    mesostack zone exec --name "$zone" mesos-master-1 -- timeout 120 sh -ec "$1; systemctl restart marathon
        until podman ps --quiet --filter name=marathon | grep .; do sleep 1; done"
}

container_is_kept() {
    local first same other
    first=$(container_after true) && same=$(container_after true) &&
        other=$(container_after 'echo "# changed" >>/etc/mesostack/marathon.env') &&
        container_after 'sed -i "/^# changed/d" /etc/mesostack/marathon.env' >/dev/null &&
        [ "$same" = "$first" ] && [ "$other" != "$first" ] && mesostack status --wait-healthy 5m
}

# With KEEP, the cluster stays. A later run applies the file with its own program, and continues with that cluster.
part_faults() {
    local options
    read -ra options <<<"${FAULTS_OPTIONS:-}"
    start_zone ${EXTERNAL_DNS:+--external-dns}
    write_file 3 3 'agent_data_disk = "2GB"' '[mesos.agent]' 'resources = { mem = "1GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]" ${ENCRYPTION:+'[security]' 'encryption = true'}
    need "image build with [ingress]" build_image "${RELEASED:-$program}"
    need "apply with [ingress] and data disks" "${RELEASED:-$program}" apply --yes
    [ -z "${RELEASED:-}" ] || takes_over_under_requests
    if is_clusterd; then check "Marathon's container is kept until its variables change" container_is_kept; fi
    check "faults meet their goals" python3 -B "$here/../faults/main.py" --program "$program" --zone "$zone" \
        ${SEED:+--seed "$SEED"} ${FAULTS:+--count "$FAULTS"} "${options[@]}"
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
}
