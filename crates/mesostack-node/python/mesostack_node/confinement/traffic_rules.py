"""The rules of nftables that keep the traffic of teams apart, as a function of an agent's settings and tasks.

The sending agent writes the sender's label into the TTL of a connection's first packet, over whatever the task has put there.
The receiving agent keeps the label as the connection's mark, and judges twice:

- A port that Mesos has given to a task admits that task's clients, before Docker or Mesos lead the port to a container.
- At each port of TCP, the answer shows which user listens. An answer that the sender may not get becomes a reset.

No packet shows who listens for UDP, so a team reaches only the ports that Mesos has given out.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from ..teams import OTHERS, clients
from . import hardware_address
from .settings import Settings

# The label of the tasks outside of teams, and of other machines.
OF_OTHERS = 64
# The label of a team that this agent does not know yet.
_UNKNOWN = 255
_NOT_FIRST = """ct direction reply accept
tcp flags & (syn | ack) != syn accept
meta l4proto { icmp, igmp, ipv6-icmp } accept"""


@dataclass(frozen=True)
class Task:
    # The id of the application or the pod. It is empty for the task of another framework.
    application: str
    user: str | None
    ports: list[int]
    # The user with which the executor of a pod runs the health checks.
    executor_user_id: int | None = None


def text(settings: Settings, tasks: list[Task], trusted_here: list[int]) -> str:
    """Returns the input of `nft` that replaces the rules. The named sets keep their elements.

    The users with the ids `trusted_here` reach each task of this agent, as root does.
    """
    chains = _labelling(settings, tasks, trusted_here) | _judging(settings, tasks)
    if not settings.separation.traffic.is_separated:
        chains |= {"refuse": "accept", "answers": _hook("output", "filter")}
    body = "".join(f"chain {name} {{\n{rules}\n}}\n" for name, rules in chains.items())
    table = settings.separation.table
    return f"""table {table}
flush table {table}
table {table} {{
set refused {{ type mark . inet_service; flags dynamic, timeout; timeout 1m; size 256; }}
set datagram_senders {{ type ipv4_addr . inet_service . mark; flags dynamic, timeout; timeout 1s; size 65535; }}
set awaited_datagrams {{ type ipv4_addr . inet_service . inet_service; flags dynamic, timeout; timeout 1m; size 65535; }}
{body}}}
"""


def _labelling(settings: Settings, tasks: list[Task], trusted_here: list[int]) -> dict[str, str]:
    """Returns the chains that find the label of a packet's sender, and that write it into packets for other nodes."""
    separation = settings.separation
    traffic, network = separation.traffic, separation.network
    root, labels = traffic.root_label, traffic.labels.values()
    by_user = {user.id: traffic.labels[team.name] for team in settings.teams for user in team.users}
    by_user = dict.fromkeys([0, *trusted_here], root) | by_user
    by_address = {f"0x{hardware_address.start_of(label).hex()}": label for label in labels}
    # An executor that has started without the filter for Mesos' ports has the user of Marathon's other tasks.
    of_pods = [task for task in tasks if task.executor_user_id and settings.user(task.user)]
    of_checks = {f"{task.executor_user_id} . {port}" for task in of_pods for port in task.ports}
    # These packets can reach a task without passing a router.
    is_for_cluster = f"{{ {network}, 224.0.0.0/4, 255.255.255.255 }}"
    awaited = "@awaited_datagrams { ip saddr . udp sport . udp dport }"
    bridges = _set(f'"{name}"' for name in separation.bridges)
    return {
        # nft cannot set a TTL from a map.
        **{f"write_{label}": f"ip ttl set {label}" for label in [root, *labels]},
        # A router would turn a TTL of the task's choice into a label.
        "write_label": f"""ip ttl >= {root} ip ttl set {OF_OTHERS}
ip daddr {is_for_cluster} ct mark vmap {_set(f"{label} : goto write_{label}" for label in [root, *labels])}""",
        # The packets of WireGuard keep the socket of their contents. The filter for Mesos' ports has its own marks.
        "from_users": f"""{_hook("output", "mangle")}
{_NOT_FIRST}
udp sport {_set(separation.tunnel_ports)} accept
ct status dnat tcp dport {_set(separation.mesos_ports)} accept
ct mark set {OF_OTHERS}
ct mark set meta skuid map {_map(by_user)}
{_if_any(f"oif lo meta skuid . tcp dport {{}} ct mark set {root}", of_checks)}
oif lo goto to_port
meta skuid {_set(trusted_here)} ct mark set {OF_OTHERS}
ct mark {root} goto write_label
oifname {bridges} jump refuse
ct mark > {root} meta nfproto ipv6 jump refuse
ip daddr {is_for_cluster} ip saddr != {separation.address} jump refuse
goto write_label""",
        # A server for all addresses answers a container's datagram from the bridge's address, which would begin a new connection.
        # This chain comes before the tracking of connections, so the answer passes only if the datagram has passed.
        "answers_to_containers": f"""{_hook("output", "raw")}
oifname {bridges} ip daddr . udp dport . udp sport @awaited_datagrams ip saddr set {separation.address}""",
        "from_containers": f"""ct mark set @ll,48,24 map {_map(by_address)}
ip daddr {separation.address} udp dport != {_set(separation.open_ports)} update {awaited}
ip daddr != {separation.address} fib daddr type local delete {awaited}
fib daddr type != unicast goto to_port""",
        # The firewall of a shared network has dropped the packets of neighbours before.
        "from_devices": f"""{_hook("prerouting", "mangle + 1")}
iif lo accept
{_NOT_FIRST}
ct mark set {OF_OTHERS}
meta iifkind "bridge" goto from_containers
ip saddr {_set(settings.masters)} ct mark set {root} accept
ip saddr {network} ip ttl {root}-{traffic.last_label} ct mark set {_UNKNOWN}
ip saddr {network} ct mark set ip ttl map {_map({label: label for label in [root, *labels]})}
goto to_port""",
        # A container is reached only at the ports of its agent, since its own address does not say whose it is.
        "forwarded": f"""{_hook("forward", "mangle")}
{_NOT_FIRST}
ct status dnat goto to_mapped_port
oifname {bridges} goto refuse
meta iifkind "bridge" goto write_label""",
    }


def _judging(settings: Settings, tasks: list[Task]) -> dict[str, str]:
    """Returns the chains that compare a connection's label with its target."""
    separation = settings.separation
    teams, root = settings.teams, separation.traffic.root_label
    label_of = separation.traffic.labels | {OTHERS: OF_OTHERS}
    ports = {port for task in tasks for port in task.ports}
    of_ports = {
        f"{label_of[name]} . {port}" for one in tasks for name in clients(teams, one.application, one.user) for port in one.ports
    }
    owners = {f"{port} . {user.id}" for task in tasks if (user := settings.user(task.user)) for port in task.ports}
    users = [(team, user) for team in teams for user in team.users]
    of_users = {f"{label_of[name]} . {user.id}" for team, user in users for name in clients(teams, f"/{team.name}", user.name)}
    return {
        "refuse": """update @refused { ct mark . th dport }
meta l4proto tcp reject with tcp reset
reject""",
        # A socket can always send to itself, as that of PostgreSQL's statistics does up to version 14.
        "to_port": f"""ct mark {root} accept
{_if_any("ct mark . th dport {} accept", of_ports)}
{_if_any("th dport {} goto refuse", ports)}
ct mark {OF_OTHERS} accept
meta l4proto tcp accept
udp dport {_set(separation.open_ports)} accept
oif lo update @datagram_senders {{ ip saddr . udp sport . ct mark }}
oif lo ip daddr . udp dport . ct mark @datagram_senders accept
goto refuse""",
        # Docker's parameter `publish` maps a port that Mesos does not know. UDP is refused there already.
        "to_mapped_port": f"""ct mark <= {root} accept
meta l4proto != tcp accept
{_if_any("meta l4proto tcp ct original proto-dst {} accept", ports)}
goto refuse""",
        "from_users_to_containers": f"""{_hook("output", "filter")}
{_NOT_FIRST}
ct status dnat fib daddr type != local goto to_mapped_port""",
        # `tcp flags set` has no effect on these packets. Their checksum is computed later.
        "refuse_answer": """update @refused { ct mark . tcp sport }
@th,104,8 set 0x14""",
        "of_listener": f"""ct mark . meta skuid {_set(of_users)} accept
{_if_any("tcp sport . meta skuid {} accept", owners)}
meta skuid {_set(user.id for _, user in users)} goto refuse_answer
{_if_any("tcp sport {} accept", ports)}
ct mark != {OF_OTHERS} goto refuse_answer""",
        # An answer with a SYN cookie has no user. Its client tries again.
        "answers": f"""{_hook("output", "filter")}
meta l4proto != tcp accept
tcp flags & (syn | ack) != (syn | ack) accept
ct mark {root} accept
tcp sport {_set(separation.open_ports)} accept
meta skuid >= 0 goto of_listener
drop""",
    }


def _hook(name: str, priority: str) -> str:
    return f"type filter hook {name} priority {priority};"


def _set(elements: Iterable[object]) -> str:
    return "{ " + ", ".join(sorted(map(str, elements))) + " }"


def _map(labels: dict[int, int] | dict[str, int]) -> str:
    return _set(f"{key} : {label}" for key, label in labels.items())


def _if_any(rule: str, elements: set[int] | set[str]) -> str:
    """Leaves out a rule with an empty set, which nft would refuse."""
    return rule.format(_set(elements)) if elements else ""
