"""Measures the follower with the real HAProxy and NSD on loopback. bench/README.md has the method. Needs wrk."""

import re
import statistics
import subprocess
import time
import uuid
from collections.abc import Callable
from pathlib import Path

from definitions import application, labels, task
from servers import Marathon, Master, Task, dig, free_ports, process, until

APPLICATIONS, TASKS, REPETITIONS, ROUNDS = 1000, 10, 9, 45

STATIC = """\
defaults
    mode http
    timeout connect 2s
    timeout client 1m
    timeout server 1m
frontend static
    bind 127.0.0.1:{static}
    use_backend web if {{ req.hdr(host) -i web.example }}
backend web
    option forwardfor
    server one 127.0.0.1:{task}
"""
# Lines with which the static configuration treats a request as a route does.
SAME_OPTIONS = """\
    retry-on conn-failure empty-response
    http-request disable-l7-retry unless { method GET HEAD OPTIONS }
    http-request set-header X-Forwarded-Port %[dst_port]
    http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
"""
TASK = "frontend task\n    mode http\n    bind {binds}\n    http-request return content-type text/plain string {task}\n"


def seconds_until(*conditions: Callable[[], object]) -> float:
    start = time.monotonic()
    for condition in conditions:
        until("the change arrives", condition)
    return time.monotonic() - start


def peak_megabytes(process_id: object) -> int:
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{process_id}/status").read_text())[0]) // 1024


def show(what: str, values: list[float]) -> None:
    print(f"{what}: median {statistics.median(values):.2f}, from {min(values):.2f} to {max(values):.2f}")


def changes(marathon: Marathon, master: Master) -> None:
    def change(host: str) -> float:
        """Gives the measured application a new task and this host name."""
        # The follower finishes the change before.
        time.sleep(2)
        new = master.enter_context(Task())
        marathon.put(application("/web", labels(VHOST=host), [task(new.port)]))
        return seconds_until(
            lambda: master.request(host).text == str(new.port),
            lambda: str(new.port) in str(dig("127.0.0.1", master.settings.dns_port, "_web._tcp.marathon.mesos", "SRV")),
        )

    change("web.example")
    for what, hosts in [("a new task", ["web"] * REPETITIONS), ("a new host name", [f"h{n}" for n in range(REPETITIONS)])]:
        show(f"seconds for {what}", [change(f"{host}.example") for host in hosts])
    worker = master.worker().split()[1]
    print(f"peak MB: follower {peak_megabytes(master.follower.pid)}, HAProxy {peak_megabytes(worker)}")


def processor_seconds(process_id: object) -> float:
    threads = Path(f"/proc/{process_id}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def rates(port: int, process_id: object) -> tuple[float, float]:
    """Returns the requests a second, and the requests for each second of a processor that this HAProxy has used."""
    command = ["wrk", "-t1", "-c32", "-d1s", "-H", "Host: web.example", f"http://127.0.0.1:{port}/"]
    before = processor_seconds(process_id)
    output = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    used = processor_seconds(process_id) - before
    assert "Non-2xx" not in output, output
    return float(re.findall(r"Requests/sec:\s*(\S+)", output)[0]), int(re.findall(r"(\d+) requests in", output)[0]) / used


def throughput(marathon: Marathon, master: Master, task_port: int) -> None:
    marathon.put(application("/web", labels(VHOST="web.example"), [task(task_port)]))
    master.await_answers("web.example", task_port)
    proxies: dict[str, tuple[int, object]] = {"ours": (master.settings.http_port, master.worker().split()[1])}
    for (name, options), port in zip([("the same options", SAME_OPTIONS), ("no options", "")], free_ports(2), strict=True):
        file = master.folder / f"static-{port}.cfg"
        file.write_text(STATIC.format(static=port, task=task_port) + options)
        proxies[name] = port, master.enter_context(process("haproxy", "-f", file)).pid
    rounds = [{name: rates(*proxy) for name, proxy in proxies.items()} for _ in range(ROUNDS)]
    for name in list(proxies)[1:]:
        for at, what in enumerate(["a second", "a processor's second"]):
            shares = [one["ours"][at] / one[name][at] for one in rounds]
            show(f"requests {what}, as a share of a static configuration's with {name}", shares)


def main() -> None:
    for count in (0, APPLICATIONS):
        print(f"beside {count} applications with {count * TASKS} tasks")
        with Marathon() as marathon, Master(marathon.port) as master:
            # One more HAProxy answers for all tasks.
            [port], hosts = free_ports(1), [f"127.0.0.{at + 1}" for at in range(TASKS)]
            (master.folder / "task.cfg").write_text(TASK.format(task=port, binds=",".join(f"{one}:{port}" for one in hosts)))
            master.enter_context(process("haproxy", "-f", master.folder / "task.cfg"))
            for number in range(count):
                tasks = [task(port, id=f"app{number}.instance-{uuid.uuid4()}._app.1", host=host) for host in hosts]
                marathon.put(application(f"/app{number}", labels(VHOST=f"app{number}.example"), tasks))
            master.start()
            changes(marathon, master)
            throughput(marathon, master, port)


if __name__ == "__main__":
    main()
