"""Asks what got slower with the official MCP client, and follows the next call of each answer twice.

Usage: agent.py MODE URL [FLAMECTL]. With FLAMECTL, the client starts `flamectl mcp`. Prints one line of JSON.
"""

import asyncio
import json
import sys

from mcp import Client, StdioServerParameters
from mcp.types import TextContent


async def main(mode: str, url: str, flamectl: str | None = None) -> None:
    server = StdioServerParameters(command=flamectl, args=["mcp"], env={"FLAMESTORE_URL": url}) if flamectl else f"{url}/mcp"
    async with Client(server, mode=mode) as client:
        tools = (await client.list_tools()).tools
        read_only = [tool.name for tool in tools if tool.annotations and tool.annotations.read_only_hint]
        name, arguments, answers = "regressions", "{}", []
        for _ in range(3):
            result = await client.call_tool(name, json.loads(arguments))
            content = result.content[0]
            assert isinstance(content, TextContent) and not result.is_error, content
            answers.append(content.text)
            _, name, arguments = next(line for line in content.text.splitlines() if line.startswith("Next: ")).split(" ", 2)
        print(json.dumps({"protocol": client.protocol_version, "read_only": len(read_only), "answers": answers}))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
