"""Programs that run as root on a node, and print JSON. Each is sent as one text, so none imports another."""
