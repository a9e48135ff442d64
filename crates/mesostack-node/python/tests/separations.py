"""The settings on traffic for tests of `confinement`."""

from mesostack_node.confinement.settings import Separation
from mesostack_node.teams import Traffic

WITHOUT_LABELS = Separation(
    traffic=Traffic({}, 130, 250, False),
    table="inet traffic",
    address="127.0.0.1",
    network="127.0.0.0/24",
    bridges=["docker0"],
    tunnel_ports=[507],
    mesos_ports=[5050, 5051],
    open_ports=[53],
    login="root",
    pod_user_id=65521,
)
