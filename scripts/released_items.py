"""Prints Rust code that names each public item of released crates: released_items.py COMMIT RUSTDOC_JSON…

The code compiles as long as each path, variant, field, method and associated constant exists, and as long as each struct that
callers can write as a literal has no new field. CONTRIBUTING.md says how to get rustdoc's JSON of a release.
"""

import json
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Item = dict[str, Any]

# The compiler needs a type for each parameter of a generic item. Add a line here if the printed code lacks such a type.
TYPES = {"T": "u8", "E": "std::io::Error"}
TYPE_ARGUMENTS = {"NameIndex": "mesostack::cluster::VirtualMachine", "Rounds": "C"}
BOUNDS = {"Rounds": "C: mesostack::upgrade::Command"}
# The structs that callers get from a parser or from the cloud. docs/reference/compatibility.md says that these get new fields.
GROWING = ("Spec", "Observed")
# The values for `impl Trait`, by the start of the trait.
VALUES = {
    "Into<Wait>": "any::<tokio::time::Instant>()",
    "Into<": '""',
    "AsRef<": '""',
    "IntoIterator<": "None",
    "Future<": "async { any() }",
    "Fn(&Version, ": "|_, _| any()",
    "Fn": "|_| any()",
    "Write": "std::io::sink()",
}


class Crate:
    """The items of a crate, as rustdoc describes them."""

    def __init__(self, path: Path) -> None:
        document = json.loads(path.read_text())
        self.index: dict[str, Item] = document["index"]
        self.root = self.index[str(document["root"])]

    def items(self, ids: list[int | None]) -> list[Item]:
        return [self.index[str(one)] for one in ids if one is not None]

    def paths(self, module: Item, path: str) -> Iterator[tuple[str, str, Item]]:
        """Lists the module's path, the name and the definition of each item in and below a module."""
        for item in self.items(module["inner"]["module"]["items"]):
            name = item["inner"].get("use", item)["name"]
            is_glob = item["inner"].get("use", {}).get("is_glob")
            while "use" in item["inner"] and str(item["inner"]["use"]["id"]) in self.index:
                item = self.index[str(item["inner"]["use"]["id"])]
            if "module" not in item["inner"]:
                yield path, name, item
            # With a re-exported function, rustdoc also lists a private module of the same name.
            elif is_glob or item["visibility"] == "public":
                yield from self.paths(item, path if is_glob else f"{path}::{name}")

    def pattern(self, name: str, item: Item) -> str:
        """Returns a pattern with the public fields of a struct or a variant."""
        (body,) = item["inner"].values()
        if isinstance(body["kind"], str):
            return f"{name} {{ .. }}"
        (shape,) = body["kind"].values()
        ids, has_private = (shape, None in shape) if isinstance(shape, list) else (shape["fields"], shape["has_stripped_fields"])
        rest = [".."] if has_private or "non_exhaustive" in item["attrs"] or item["name"] in GROWING else []
        return f"{name} {{ {', '.join([field['name'] + ': _' for field in self.items(ids)] + rest)} }}"

    def members(self, path: str, item: Item) -> str:
        """Returns a function that names the members of a type or a trait. Returns no code for other items."""
        ((kind, body),) = item["inner"].items()
        if kind not in ("struct", "enum", "trait"):
            return ""
        arguments = ", ".join(TYPE_ARGUMENTS.get(item["name"]) or TYPES[name] for name in type_parameters(body))
        owner = f"X::<{arguments}>" if arguments else "X"
        if kind == "trait":
            bound, code = f"X: {path}{owner[3:]}", [naming("X", member) for member in self.items(body["items"])]
        else:
            bound, code = BOUNDS.get(item["name"], ""), [f"use {path} as X;"]
            patterns = [self.pattern(f"X::{one['name']}", one) for one in self.items(body.get("variants", []))]
            code.append(f"_ = matches!(any::<{owner}>(), {' | '.join(patterns) or self.pattern('X', item)});")
            blocks = [block["inner"]["impl"] for block in self.items(body["impls"])]
            code += [naming(owner, member) for block in blocks if not block["trait"] for member in self.items(block["items"])]
        return f"fn {path.replace('::', '_')}{bound and f'<{bound}>'}() {{ {' '.join(code)} }}"


def type_parameters(body: Item) -> list[str]:
    return [parameter["name"] for parameter in body["generics"]["params"] if "type" in parameter["kind"]]


def naming(owner: str, member: Item) -> str:
    """Returns a statement that names a method, an associated constant or an associated type."""
    path, function = f"{owner}::{member['name']}", member["inner"].get("function")
    if "assoc_type" in member["inner"]:
        return f"any::<{path}>();"
    parameters = type_parameters(function) if function else []
    if named := [TYPES[name] for name in parameters if not name.startswith("impl ")]:
        path += f"::<{', '.join(named)}>"
    traits = [name.removeprefix("impl ") for name in parameters if name.startswith("impl ")]
    if traits:
        values = (next(value for start, value in VALUES.items() if name.startswith(start)) for name in traits)
        path += f"({', '.join(next(values) if 'impl_trait' in kind else 'any()' for _, kind in function['sig']['inputs'])})"
    return f"_ = {path};"


def statements(crate: Crate) -> Iterator[str]:
    modules: dict[str, list[str]] = {}
    definitions: dict[int, str] = {}
    for module, name, item in sorted(crate.paths(crate.root, crate.root["name"]), key=lambda found: found[:2]):
        modules.setdefault(module, []).append(name)
        definitions.setdefault(item["id"], crate.members(f"{module}::{name}", item))
    for module, names in modules.items():
        yield f"mod {module.replace('::', '_')}_paths {{ use {module}::{{{', '.join(names)}}}; }}"
    yield from filter(None, definitions.values())


def main(commit: str, files: list[str]) -> None:
    print(f"//! The public items of {commit}. scripts/released_items.py has generated this file, which only has to compile.")
    print('#![allow(warnings, clippy::all, reason = "the items are named and not used")]\n\nfn any<T>() -> T { loop {} }\n')
    for file in files:
        for statement in statements(Crate(Path(file))):
            print(textwrap.fill(statement, 140, subsequent_indent="    ", break_long_words=False))


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2:])
