"""The judgement of labels that the ingress ignores: whether such a label could have kept clients out.

marathon-lb copies the text of a template label into HAProxy's configuration. Such a text is harmless only if each of its lines is
a known directive.
"""

import re

_WORD = r"""(\\ |[^ "'])+|"[^"]*"|'[^']*'"""
_FIELD = r"\{\w+\}"
_HOST_ACL, _PATH_ACL = r"host_\{cleanedUpHostname\}", r"path_\{backend\}"
# An application can admit clients by any other request header. A client could send its own if the line were ignored.
_PLAIN_HEADER = r"(?i:x-forwarded-(proto|port|scheme|ssl|prefix)|x-script-name|connection)"
_SERVER_OPTION = rf"check|(inter|fastinter|downinter|fall|rise|port|id|weight|maxconn|maxqueue|slowstart|cookie) (\w+|{_FIELD}s?)"
_DIRECTIVES = (
    r"(frontend|backend) \{backend\}|mode (\{mode\}|http|tcp)",
    r"bind (\{bindAddr\}|\*|0\.0\.0\.0)?:(\{servicePort\}|[0-9]+)(\{sslCert\})?(\{bindOptions\})?",
    r"(timeout|balance|hash-type|retries|maxconn|fullconn|cookie|compression|log|http-reuse|http-check|tcp-check) .*",
    r"(no )?option forwardfor(?!.* header )( .*)?",
    r"(no )?option (httpchk|(http|tcp)log|dontlognull|redispatch|abortonclose|(cli|srv)?tcpka|[a-z-]+-check)( .*)?",
    r"(no )?option (http-keep-alive|http-server-close|http-pretend-keepalive|http-tunnel|httpclose|forceclose)",
    rf"(http-request (set|add)-header {_PLAIN_HEADER}|http-response (set|add)-header [\w-]+) ({_WORD})( if !?\{{+ ssl_fc \}}+)?",
    rf"(rspadd|reqadd(?= {_PLAIN_HEADER}:)) ({_WORD})( if !?\{{+ ssl_fc \}}+)?",
    rf"acl {_HOST_ACL} hdr(_beg|_end|_dom)?\(host\) -i \{{hostname\}}|acl {_PATH_ACL} path_beg (-i )?\{{path\}}",
    r"acl network_allowed src \{network_allowed\}",
    rf"use_backend \{{backend\}}( if ({_HOST_ACL}|\{{\{{ ssl_fc_sni (-i )?\{{hostname\}} \}}\}})( {_PATH_ACL})?)?",
    rf"(server \{{serverName\}} \{{host(_ipv4)?\}}:\{{port\}}|check)( ?\{{\w+Options\}}| ({_SERVER_OPTION}))*",
)
_HARMLESS = re.compile("|".join(_DIRECTIVES))
# The templates of the redirect to HTTPS count only with the label REDIRECT_TO_HTTPS, which the ingress supports.
_REDIRECT = re.compile(rf"redirect scheme https( code 30\d)? if !\{{\{{ ssl_fc \}}\}} {_HOST_ACL}( {_PATH_ACL})?")
_MAX_LINE = 300

# Names of labels that have no lines, each with its harmless values. Some of these labels are ignored only if they are misspelled.
_VALUES = {
    r".*(AUTH|USERLIST).*|GROUPS?": r"(?!)",
    r"PATHS?|HTTP_BACKEND_(PROXYPASS_PATH|REDIR)": r"/?",
    r"ENABLED?": r"true|t|yes|y",
    r"REDIRECT_TO_HTTPS": r"false|f|no|n|",
    r"BIND_ADDR": r"\*|0\.0\.0\.0",
    # marathon-lb also copies what follows these values, such as `verify required`.
    r"SSL_CERT|BACKEND_WEIGHT|BACKEND_HEALTHCHECK_PORT_INDEX|HTTP_BACKEND_REVPROXY_PATH": r"\S*",
    r"BALANCE": r"[^\r\n]*",
}
# Parts of the names of templates, and of names that sound like a restriction.
_WITH_LINES = re.compile(r"FRONTEND|BACKEND|HEAD|GLUE|OPTION|BIND|ACL|ALLOW|DENY|LIST|SSL|TLS")
# A template replaces marathon-lb's own text. Without its directive, it turns a route off.
_NEEDED = {r"HTTPS?_FRONTEND_(ACL(?!_ONLY)|ROUTING).*": "use_backend", r"BACKEND_SERVER_OPTIONS": "server"}
_NEEDED_FOR_PORT = {"FRONTEND_HEAD": "bind", "FRONTEND_BACKEND_GLUE": "use_backend"}


def can_restrict(name: str, value: str) -> bool:
    """Returns true unless a label is known to keep no client out. `name` is in upper case, and lacks `HAPROXY_0_`."""
    for names, harmless in _VALUES.items():
        if re.fullmatch(names, name):
            return not re.fullmatch(harmless, value.strip(), re.IGNORECASE)
    if any(re.fullmatch(names, name) and not _has(directive, value) for names, directive in _NEEDED.items()):
        return True
    known = _REDIRECT if name.startswith("BACKEND_REDIRECT_HTTP_TO_HTTPS") else _HARMLESS
    return bool(_WITH_LINES.search(name)) and any(len(line) > _MAX_LINE or not known.fullmatch(line) for line in _lines(value))


def takes_port_away(name: str, value: str) -> bool:
    """Returns true if a label leaves the host names, but turns the service port off or makes its clients use TLS."""
    return (name == "SSL_CERT" and bool(value)) or (name in _NEEDED_FOR_PORT and not _has(_NEEDED_FOR_PORT[name], value))


def _has(directive: str, text: str) -> bool:
    return any(line.startswith(f"{directive} ") for line in _lines(text))


def _lines(text: str) -> list[str]:
    """Returns the lines with directives, without comments and with single spaces."""
    lines = (" ".join(line.split()) for line in text.splitlines())
    return [line.split(" #")[0] for line in lines if line and not line.startswith("#")]
