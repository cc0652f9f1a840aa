"""A model of Google's Agent Development Kit that follows the script."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from typing import Any

from google.adk.models.base_llm import BaseLlm
from google.adk.models.llm_request import LlmRequest
from google.adk.models.llm_response import LlmResponse
from google.genai.types import Content, Part

from . import say


class Scripted(BaseLlm):
    model: str = "scripted"

    async def generate_content_async(
        self, llm_request: LlmRequest, stream: bool = False
    ) -> AsyncGenerator[LlmResponse]:
        [*_, last] = llm_request.contents[-1].parts or []
        heard = last.function_response
        said = say(text(heard.response or {}) if heard else None)
        part = Part(text=said) if isinstance(said, str) else Part.from_function_call(name="pay_invoice", args=said)
        yield LlmResponse(content=Content(role="model", parts=[part]))


def text(response: dict[str, Any]) -> str:
    """What a function returned, or a tool of an MCP server."""
    return str(response.get("result") or response["content"][0]["text"])
