# The web interface reads an agent's pages and its tasks' logs from the agent itself, by its host name, which nobody outside
# the cluster's network reaches. One function of it builds that address. Now it builds one below the page's own origin: the
# gateway leads /agent/ADDRESS/… to the agent at that address. An agent's pid is NAME@ADDRESS:PORT.
interface=/usr/share/mesos/webui
through_gateway="'/agent/' + agent.pid.substring(agent.pid.indexOf('@') + 1, agent.pid.lastIndexOf(':'))"
direct="'//' *+ *agent\(\.agent_info\)\{0,1\}\.hostname *+ *':' *+ *port"
find "$interface" -name '*.js' -exec grep -l 'function agentURLPrefix(' {} + 2>/dev/null | while read -r file; do
    sed -i "/function agentURLPrefix(/,/return/ s|$direct|$through_gateway|" "$file"
done || true
grep -rqsF "$through_gateway" "$interface" ||
    warn "the web interface of these packages builds agents' addresses in another way than mesostack knows: its pages of agents, sandboxes and task logs open only inside the cluster's network"
