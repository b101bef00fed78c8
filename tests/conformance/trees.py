"""The canonical form of flame graphs and trees: rows of depth, name, total and self, sorted and depth first.

A diff has a total and a self value for each side. Stacks can be too deep for recursion.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from . import protobuf
from .corpus import Json


def function_name(name: str) -> str:
    """Flamestore names the functions that Pyroscope leaves without a name. Their stacks must still be equal."""
    return "" if name == "[unknown]" else name


@dataclass
class Node:
    name: str
    values: list[int] = field(default_factory=list)
    children: list["Node"] = field(default_factory=list)
    # The position of the bar on each side of a flame graph.
    extents: list[range] = field(default_factory=list)

    def contains(self, child: "Node") -> bool:
        sides = zip(self.extents, child.extents, strict=True)
        return all(outer.start <= inner.start and inner.stop <= outer.stop for outer, inner in sides)


def descending(nodes: list[Node]) -> list[Node]:
    return sorted(nodes, key=lambda node: (node.name, node.values), reverse=True)


def rows(roots: list[Node]) -> list[list[int | str]]:
    result: list[list[int | str]] = []
    pending = [(0, root) for root in descending(roots)]
    while pending:
        depth, node = pending.pop()
        result.append([depth, node.name, *node.values])
        pending.extend((depth + 1, child) for child in descending(node.children))
    return result


def bars(level: Json | list[Any], names: list[str], sides: int) -> Iterator[Node]:
    """A bar has a gap, a total and a self value for each side, and then the index of its name."""
    values = [int(value) for value in (level.get("values", []) if isinstance(level, dict) else level)]
    width = 3 * sides + 1
    ends = [0] * sides
    for offset in range(0, len(values), width):
        node = Node(function_name(names[values[offset + width - 1]]))
        for side in range(sides):
            first = offset + 3 * side
            gap, total, own = values[first : first + 3]
            start = ends[side] + gap
            ends[side] = start + total
            node.values += [total, own]
            node.extents.append(range(start, ends[side]))
        yield node


def attach(parents: list[Node], children: list[Node]) -> None:
    index = 0
    for child in children:
        while index < len(parents) and not parents[index].contains(child):
            index += 1
        if index == len(parents):
            raise ValueError(f"{child.name!r} lies outside every parent")
        parents[index].children.append(child)


def flame_graph(graph: Json, sides: int) -> Json:
    levels = [list(bars(level, graph.get("names", []), sides)) for level in graph.get("levels") or []]
    for depth in range(1, len(levels)):
        attach(levels[depth - 1], levels[depth])
    return {
        "total": int(graph.get("total", 0)),
        "maxSelf": int(graph.get("maxSelf", 0)),
        "nodes": rows(levels[0]) if levels else [],
    }


def tree(data: bytes) -> Json:
    """A node has a name, a self value and the number of its children, which follow it. The root is no frame."""
    if len(data) < 2:
        return {"total": 0, "nodes": []}
    reader = protobuf.Reader(data)
    nodes = []
    parents = [Node("")]
    while parents:
        name = reader.take(reader.varint()).decode(errors="replace")
        own = protobuf.signed(reader.varint())
        node = Node(function_name(name), values=[own, own])
        nodes.append(node)
        parents.pop().children.append(node)
        children = reader.varint()
        if len(parents) + children > len(data):
            raise ValueError("the tree has more nodes than bytes")
        parents.extend([node] * children)
    for node in reversed(nodes):
        node.values[0] += sum(child.values[0] for child in node.children)
    root = nodes[0]
    return {"total": root.values[0], "nodes": rows(root.children)}
