# The guide's shop on one agent with a data disk and a range, with a run each minute that adds a product.
# Beside the database, there is room for one web server. Each agent of the range has room for two.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

change_shop() { changed_definition web "$1" | mesostack apps deploy -; }
count_products() { routed shop.example.org | grep -oE '^[0-9]+'; }
destroy_range() { for agent in $(mesostack output --json | jq -r '.agents[1:][].name'); do destroy_machine "$agent" || return; done; }

deploy_product_schedule() {
    changed_definition web '{id: "/shop/products", user, fetch, env, cpus: 0.05, mem: 64, cmd: "python3 shop.py migrate && sleep 20",
        labels: {MESOSTACK_SCHEDULE: "* * * * *"}}' | mesostack apps deploy -
}

part_scaling_shop() {
    local public watcher products agent
    write_small_shop_file 1 1
    sed -i 's/cpus = 4/cpus = 1/; s/^agent_data_disk.*/&\nshrink_after = "70s"/' mesostack.toml
    printf '%s\n' '[[cluster.group]]' 'name = "burst"' 'data_disk = "none"' 'agents = 1' 'max_agents = 3' '[snapshots]' 'daily = 1' >>mesostack.toml
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    need "the database" guide web-application database
    need "the database is on the data disk" prints agent-1 agent_of /shop/db
    need "the code" guide web-application code
    cp shop-1.tar.gz served/ && cp shop-1.tar.gz served/shop-2.tar.gz
    need "the migration and the deployment" guide web-application deploy
    need "a run each minute" deploy_product_schedule
    start_watcher
    need "a larger web server that may use more than two agents" \
        change_shop '.instances = 1 | .cpus = 0.45 | del(.constraints, .labels.HAPROXY_0_REDIRECT_TO_HTTPS)'
    check "five web servers" change_shop '.instances = 5'
    check "the range has grown, and all agents are full" within 400 has_settled_at 3
    check "a new version" change_shop '.fetch[0].uri |= sub("shop-1"; "shop-2")'
    check "two web servers" change_shop '.instances = 2'
    poll_seconds=10 check "the range shrinks to its minimum" within 900 has_settled_at 2
    need "the schedule is paused" mesostack apps pause /shop/products
    check "no run has failed" within 120 schedule_is products 'all(.runs[]; .state == "succeeded")'
    products=$(count_products)
    check "the runs have added products: $products in all" test "$products" -gt 3
    need "all agents of the range are destroyed" destroy_range
    check "the watcher repairs the cluster" mesostack status --wait-healthy 10m
    check "the database has every row" within 300 prints "$products" count_products
    stop_watcher
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes --delete-data-disks --delete-snapshots
}
