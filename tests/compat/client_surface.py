"""Finds what the client packages offer by reading their source: functions, classes, arguments and fields."""

import ast
import json
import re
from collections.abc import Iterator
from pathlib import Path

from surface_lines import REQUIRES


def python_signature(name: str, function: ast.FunctionDef | ast.AsyncFunctionDef) -> Iterator[str]:
    yield name + (" is async" if isinstance(function, ast.AsyncFunctionDef) else " is sync")
    yield name
    arguments = function.args
    positional = [one.arg for one in arguments.posonlyargs + arguments.args if one.arg != "self"]
    defaults = [None] * (len(positional) - len(arguments.defaults)) + list(arguments.defaults)
    yield from (f"{name}: argument {i + 1} is {argument}" for i, argument in enumerate(positional))
    for argument, default in zip(positional + [one.arg for one in arguments.kwonlyargs],
                                 defaults + arguments.kw_defaults, strict=True):
        yield f"{name}: {argument}"
        yield f"{name}: {argument}={ast.unparse(default)}" if default else f"{name}{REQUIRES}{argument}"


def python_surface(package: Path) -> Iterator[str]:
    """Read, not imported: the adapters need libraries that may not be there."""
    modules = {path.stem: ast.parse(path.read_text()).body for path in package.glob("*.py")}
    classes = {one.name: one for body in modules.values() for one in body if isinstance(one, ast.ClassDef)}

    def members(name: str, body: list[ast.stmt]) -> Iterator[str]:
        for one in body:
            if isinstance(one, ast.FunctionDef | ast.AsyncFunctionDef) and not re.match("_[^_]", one.name):
                yield from python_signature(f"{name}.{one.name}", one)
            elif isinstance(one, ast.AnnAssign):
                yield f"{name}.{ast.unparse(one.target)}"
            elif isinstance(one, ast.ClassDef) and not one.name.startswith("_"):
                yield f"{name}.{one.name}"
                bases = [classes[base] for base in map(ast.unparse, one.bases) if base in classes]
                for definition in (one, *bases):
                    yield from members(f"{name}.{one.name}", definition.body)

    for module, body in modules.items():
        if not module.startswith("_"):
            yield from members(f"client python brigade.{module}", body)
    for one in modules["__init__"]:
        if isinstance(one, ast.Assign) and ast.unparse(one.targets[0]) == "__all__":
            for name in ast.literal_eval(one.value):
                yield f"client python brigade.{name}"
                yield from members("client python brigade", [classes[name]] if name in classes else [])


def python_stubs_surface(package: Path) -> Iterator[str]:
    """Only the stubs name the options that the code takes as `**options`."""
    for path in package.glob("*.pyi"):
        module = "" if path.stem.startswith("_") else f"{path.stem}."
        for owner in ast.parse(path.read_text()).body:
            for one in owner.body if isinstance(owner, ast.ClassDef) and not owner.name.startswith("_") else []:
                if isinstance(one, ast.FunctionDef | ast.AsyncFunctionDef) and not re.match("_[^_]", one.name):
                    names = (argument.arg for argument in one.args.args + one.args.kwonlyargs if argument.arg != "self")
                    yield from (f"client python stubs: {module}{owner.name}.{one.name} takes {name}" for name in names)


def typescript_surface(name: str, types: Path) -> Iterator[str]:
    for owner, body in re.findall(r"^export \w+ (\w+)(.*?)(?=^export |\Z)", types.read_text(), re.DOTALL | re.MULTILINE):
        named = re.sub(r"//.*|/\*\*.*\*/|(?<=[(,])\s*\w+\??:", "", body)  # callers do not say the names of parameters
        yield from (f"{name}: {owner} has {one}" for one in re.findall(r"(\w+)\??[:(]", named))


def node_surface(package: Path) -> Iterator[str]:
    for entry, file in json.loads((package / "package.json").read_text())["exports"].items():
        name = f"client node {entry}"
        for exported in re.findall(r"module\.exports = \{(.*?)\}", (package / file).read_text(), re.DOTALL):
            yield from (f"{name}: exports {one}" for one in re.findall(r"\w+", exported))
        yield from typescript_surface(name, (package / file).with_suffix(".d.ts"))
    yield from typescript_surface("client node middleware", package / "src/middleware.d.ts")


def go_surface(module: Path) -> Iterator[str]:
    for path in module.rglob("*.go"):
        if path.name.endswith("_test.go") or "internal" in path.relative_to(module).parts:  # no program can import those
            continue
        name = f"client go {path.parent.relative_to(module)}"
        source = re.sub(r"//.*|`.*`", "", path.read_text())
        for owner, function in re.findall(r"^func (?:\(\w* ?\*?([A-Z]\w*)\) )?([A-Z].*?) \{", source, re.MULTILINE):
            yield f"{name}: func {owner}{'.' * bool(owner)}{function}"
        yield from (f"{name}: {one}" for one in re.findall(r"^(?:type|const|var) [A-Z]\w*", source, re.MULTILINE))
        for block in re.findall(r"^const \((.*?)^\)", source, re.DOTALL | re.MULTILINE):
            yield from (f"{name}: const {one}" for one in re.findall(r"^\t([A-Z]\w*)", block, re.MULTILINE))
        for owner, body in re.findall(r"^type ([A-Z]\w*) struct \{(.*?)^\}", source, re.DOTALL | re.MULTILINE):
            if owner != "Options" and not re.search(r"(?m)^\t[a-z_]", body):  # a literal without keys names them all
                yield f"{name}: {owner} consists of " + " ".join(body.split())
            for fields, kind in re.findall(r"^\t([A-Z]\w*(?:, \w+)*) +(\S+)", body, re.MULTILINE):
                yield from (f"{name}: {owner}.{one} {kind}" for one in fields.split(", "))


def java_surface(sources: Path) -> Iterator[str]:
    for path in sources.rglob("*.java"):
        source = re.sub(r"(?ms)^ */\*.*?\*/", "", path.read_text())
        if not re.search(r"(?m)^public ", source):
            continue
        name = f"client java {path.relative_to(sources).with_suffix('')}"
        for declaration in re.findall(r"(?m)^ *public ([^{;=]*)", source):
            if record := re.match(r"record (\w+)(.*)", declaration, re.DOTALL):
                yield from (f"{name}: {record[1]} has {one}" for one in re.findall(r" (\w+)[,)]", record[2]))
                yield f"{name}: {record[1]} consists of " + " ".join(record[2].split())  # a record pattern names them all
            else:
                yield f"{name}: " + re.sub(r"(?<!throws) \w+(?=[,)])", "", " ".join(declaration.split()))  # without parameters' names
        yield from (f"{name}: {constant}" for constant in re.findall(r"(?m)^    ([A-Z_]+)[,;]?$", source))


def client_surface(clients: Path) -> set[str]:
    return {*python_surface(clients / "python/brigade"), *python_stubs_surface(clients / "python/brigade"),
            *node_surface(clients / "node"), *go_surface(clients / "go"), *java_surface(clients / "java/src/main/java")}
