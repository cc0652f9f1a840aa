"""The user's words, which conditions read with `said`."""

from __future__ import annotations

from base64 import b64encode
from collections import deque
from collections.abc import Mapping, Sequence
from typing import Any

from .asking import Steps
from .open_runs import OpenRuns
from .replay import replay_of
from .scope import current
from .steps import Caller, about_run

MESSAGES_MAX = 1024
"""How many recorded messages a client remembers."""


class UserInput:
    """Records the user's words for one client."""

    def __init__(self, caller: Caller, runs: OpenRuns) -> None:
        self._caller = caller
        self._runs = runs
        self._recorded: deque[object] = deque(maxlen=MESSAGES_MAX)

    def text(self, text: str) -> Steps[None]:
        if not isinstance(text, str):
            raise TypeError("user_input takes a string; for a list of messages, use user_input_from")
        if replay_of("the user's input"):
            return
        scope = self._runs.scope_of_call("user_input")
        if not scope.run_id:
            raise ValueError("the user's input needs a named run; record it inside `with assent.run(...)`")
        if text:
            content = b64encode(text.encode(errors="replace")).decode()
            step = {"kind": "user-input", "source": "user", "content_type": "text/plain", "content_base64": content}
            if scope.user:
                step["end_user"] = scope.user
            yield from about_run(self._caller, scope.run_id, "steps", step)

    def last_of(self, messages: Sequence[object]) -> Steps[None]:
        """Earlier messages are skipped, because frameworks insert summaries and documents there under the user's role."""
        if isinstance(messages, str) or not isinstance(messages, Sequence):
            raise TypeError("user_input_from takes a list of messages; for a string, use user_input")
        scope = current()
        # Inside a tool, the prompt comes from the parent agent.
        if scope.body or not messages or not (text := users_text(messages[-1])):
            return
        message_id = member(messages[-1], "id")
        key = (scope.conversation, message_id, hash(text))
        if not message_id or key not in self._recorded.copy():
            yield from self.text(text)
            self._recorded.append(key)


def users_text(message: object) -> str:
    """The text of a message, if the user wrote it."""
    if (member(message, "role") or member(message, "type")) not in ("user", "human"):
        return ""
    content = member(message, "content") or member(message, "parts") or []
    parts = [content] if isinstance(content, str) else content
    # Anthropic and Google send a tool's result under the user's role.
    if any(member(part, "type") == "tool_result" or member(part, "function_response") for part in parts):
        return ""
    plain = (part for part in parts if member(part, "type") in (None, "text", "input_text"))
    texts = (part if isinstance(part, str) else member(part, "text") for part in plain)
    return "\n".join(text for text in texts if isinstance(text, str))


def member(value: object, name: str) -> Any:
    return value.get(name) if isinstance(value, Mapping) else getattr(value, name, None)
