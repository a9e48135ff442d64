"""Makes each row of a table that begins with code, such as a key or an option, a result of the search.

Without this, the search finds only the page, and the pages of keys and of commands are long.
"""

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.domains import ObjType
from sphinx.util.nodes import make_id

KIND = "row"
# The rows of this page begin with the names of commands, and would come before the guides to those commands.
PAGE_OF_OUTPUTS = "docs/reference/json"


def heading_of(node: nodes.Element) -> str:
    while not isinstance(node, nodes.section):
        node = node.parent
    return node[0].astext()


def add_rows(app: Sphinx, page: nodes.document) -> None:
    # The tables of the other pages, such as the changelog, only mention keys and options.
    if not app.env.docname.startswith("docs/") or app.env.docname == PAGE_OF_OUTPUTS:
        return
    domain = app.env.domains.standard_domain
    domain.object_types[KIND] = ObjType("table")
    for body in page.findall(nodes.tbody):
        for row in body.findall(nodes.row):
            cell = next(row.findall(nodes.paragraph))
            if not cell.children or not isinstance(cell[0], nodes.literal):
                continue
            name = f"{heading_of(row)}: {cell.astext()}"
            anchor = make_id(app.env, page, KIND, name)
            row["ids"].append(anchor)
            page.ids[anchor] = row
            domain.objects.setdefault((KIND, name), (app.env.docname, anchor))


def setup(app: Sphinx) -> None:
    app.connect("doctree-read", add_rows)
