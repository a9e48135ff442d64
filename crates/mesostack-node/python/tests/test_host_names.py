"""Host names in labels, requests, redirects and certificates are compared as browsers and DNS compare them."""

import socket
import ssl
import tempfile
from pathlib import Path

from definitions import application, labels, task
from mesostack_node import certificates
from mesostack_node.acme import records
from servers import TIMEOUT, until
from test_certificates import self_signed
from test_programs import HOST, WEB, WithServers

# Names as people write them, and as the URL Standard converts them, without a final dot.
WRITTEN = {
    "Upper.EXAMPLE": "upper.example",
    "dot.example.": "dot.example",
    "port.example.:443": "port.example",
    "Bücher.example": "xn--bcher-kva.example",
    "mu\u0308nchen.example": "xn--mnchen-3ya.example",
    "straße.example": "xn--strae-oqa.example",
    "βόλος.example": "xn--nxasmm1c.example",
    "ΒΌΛΟΣ.example": "xn--nxasmq6b.example",
    "例え。テスト": "xn--r8jz45g.xn--zckzah",
    "\uff37ide.example": "wide.example",
    "so\u00adft.example": "soft.example",
    "XN--CAF-DMA.example": "xn--caf-dma.example",
}


def spellings(host: str) -> list[str]:
    return [name + dot + port for name in (host, host.upper()) for dot in ("", ".") for port in ("", ":80", ":")]


class HostNames(WithServers):
    def test_each_spelling_in_a_label_gets_the_route_and_the_certificate_that_a_browser_asks_for(self) -> None:
        self.marathon.put(*(application(f"/a{at}", labels(VHOST=one), [task(self.b)]) for at, one in enumerate(WRITTEN)))
        master = self.serve(self.a)
        self.assertEqual([written for written, sent in WRITTEN.items() if master.request(sent).text != str(self.b)], [])
        self.assertEqual(master.request("strasse.example").status, 404)
        ordered = records.wanted_names({"applications": master.report().values()}, [], [])
        self.assertEqual(ordered, sorted([HOST, *WRITTEN.values()]))

    def test_a_label_without_a_host_name_gets_no_route(self) -> None:
        wrong = [".", "a..example", "a.example..", "*.example", "ü/.example", "a\uff0fb.example", "a\u00a0b", "ü" * 300, "\ud800"]
        self.marathon.put(*(application(f"/a{at}", labels(VHOST=one), []) for at, one in enumerate(wrong)))
        self.assertEqual([name for name, one in self.serve(self.a).report().items() if one["routes"]], ["/web"])

    def test_each_spelling_in_a_request_has_the_same_routes_and_restrictions(self) -> None:
        self.marathon.put(application("/orders", labels(VHOST=HOST, PATH="-i /orders"), [task(self.b)]))
        self.marathon.put(application("/admin", labels(VHOST=f"{HOST}.", PATH="/admin", AUTH="a:b:c"), [task(self.c)]))
        master = self.serve(self.a)
        wanted = {"/": self.a, "/Orders": self.b, "/admin": 403}
        cases = [(host, path) for host in spellings(HOST) for path in wanted]
        self.assertEqual([(host, path) for host, path in cases if master.answering(host, path) != {wanted[path]}], [])
        self.assertEqual({master.request(host).status for host in (f"{HOST}.org.", f".{HOST}", f"a.{HOST}", ".")}, {404})

    def test_another_spelling_does_not_take_the_host_name_of_another_application(self) -> None:
        master = self.serve(self.a)
        others = {f"/x{at}": one for at, one in enumerate((HOST.upper(), f"{HOST}.", f"{HOST}:80", "\uff57eb。example"))}
        self.marathon.put(*(application(name, labels(VHOST=one), [task(self.b)]) for name, one in others.items()))
        until("the report has all applications", lambda: master.report().keys() > others.keys())
        self.assertEqual([one for name, one in others.items() if "stays with /web" not in str(master.report()[name])], [])
        self.assertEqual({master.request(host).text for host in spellings(HOST)}, {str(self.a)})

    def test_each_spelling_in_a_redirect_gets_the_prefix(self) -> None:
        master = self.serve(self.a, its_labels=WEB | labels(HTTP_BACKEND_REVPROXY_PATH="/orders"))
        replies = [master.request(HOST, "/", "GET", **{"Redirect-To": f"http://{host}/A"}) for host in spellings(HOST)]
        self.assertEqual({reply.headers["Location"] for reply in replies}, {"/orders/A"})

    def test_a_certificate_covers_the_names_for_which_haproxy_serves_it_and_openssl_accepts_it(self) -> None:
        folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        (folder / "0.pem").write_text(self_signed(1, "DNS:default.example"))
        (folder / "1.pem").write_text(self_signed(1, "DNS:Own.Example,DNS:*.WILD.example"))
        master, context = self.serve(self.a, certificates=str(folder)), ssl.create_default_context(cafile=folder / "1.pem")

        def is_accepted(host: str) -> bool:
            with socket.create_connection(("127.0.0.1", master.settings.https_port), TIMEOUT) as plain:
                try:
                    context.wrap_socket(plain, server_hostname=host).close()
                except ssl.SSLCertVerificationError:
                    return False
            return True

        covered = ["own.example", "a.wild.example", "xn--bcher-kva.wild.example"]
        for host in (*covered, "wild.example", "a.b.wild.example", "a.own.example"):
            found = {certificates.in_folder(folder)["1"].covers(host), is_accepted(host), is_accepted(host.upper())}
            self.assertEqual(found, {host in covered}, host)
