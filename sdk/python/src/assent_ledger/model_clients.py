"""Guards the OpenAI and Anthropic clients where they send an HTTP request, which every method, helper and retry does.

Neither library is imported. Their HTTP library may be httpx or httpx2.
"""

from __future__ import annotations

import functools
import inspect
import sys
import weakref
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from .asking import Steps
from .connection import Connection
from .errors import AssentError, ReplayError, Undecided, Unrecorded
from .frameworks import is_among
from .model_usage import Exchange, ModelOptions, api_of, unmetered
from .started import Started
from .steps import Status
from .usage import UNUSED
from .wire import Usage

LIBRARY_ERRORS = {"openai": "OpenAIError", "anthropic": "AnthropicError"}
UNSENT = {
    f"{http}.{name}" for http in ("httpx", "httpx2") for name in ("ConnectError", "ConnectTimeout", "PoolTimeout")
}


class ModelCall:
    """An allowed request, whose outcome is recorded once."""

    def __init__(self, exchange: Exchange, started: Started, connection: Connection) -> None:
        self.exchange, self.connection = exchange, connection
        self._open = [started]

    def _end(self, output: object, status: Status, usage: Usage | None) -> Steps[None]:
        try:
            # Atomic, because the garbage collector may end the call from another thread.
            started = self._open.pop()
        except IndexError:
            return
        yield from started._finish(output, status, (), usage)

    def settled(self) -> Steps[None]:
        """Without usage the reservation counts as used. `unknown` would leave an intent that nobody can settle any better."""
        output, usage = self.exchange.outcome()
        return self._end(output, "success" if usage else "not-observed", usage)

    def abandon(self) -> None:
        """Records in the background, because the garbage collector may call this anywhere."""
        if self._open:
            self.connection.do_later(self.settled())

    def failed(self, error: str, is_free: bool) -> Steps[None]:
        return self._end({"error": error}, "failure" if is_free else "not-observed", UNUSED if is_free else None)

    def sent(self, request: Any) -> Steps[Any]:
        """The request to send."""
        if self._open[0].arguments != self.exchange.arguments:
            with suppress(Unrecorded):
                yield from self.failed("the request was replaced", is_free=True)
            raise Undecided("REPLACEMENT", "the policy changes the request, which a guarded model client cannot do")
        if (content := self.exchange.content) is None:
            return request
        headers = request.headers.copy()
        headers["content-length"] = str(len(content))
        return type(request)(
            request.method, request.url, headers=headers, content=content, extensions=request.extensions
        )

    def received(self, response: Any) -> Steps[None]:
        status = response.status_code
        if not response.is_success:
            # After a timeout or a server's error, the model may have run. 529 is Anthropic's "overloaded".
            yield from self.failed(f"HTTP {status}", is_free=(400 <= status < 500 and status != 408) or status == 529)
        elif is_live_stream(response):
            http = sys.modules[type(response).__module__.partition(".")[0]]
            response.stream = events_class(http)(self, response)
        else:
            if is_stream(response):
                self.exchange.feed(response.content + b"\n\n")
            else:
                self.exchange.read(response.content)
            yield from self.settled()


class Events:
    """The body of a streamed response. Its last event is passed on only when the outcome is recorded."""

    def __init__(self, call: ModelCall, response: Any) -> None:
        self._call = call
        self._source = type(response)(200, headers=response.headers, stream=response.stream, request=response.request)
        # The source decompresses.
        response.headers.pop("content-encoding", None)
        weakref.finalize(self, call.abandon)

    @property
    def elapsed(self) -> object:
        return getattr(self._source.stream, "elapsed", None)

    def __iter__(self) -> Iterator[bytes]:
        call = self._call
        try:
            for chunk in self._source.iter_bytes():
                events = call.exchange.feed(chunk)
                if call.exchange.is_complete:
                    call.connection.finish(call.settled())
                yield events
            rest = call.exchange.feed(None)
            call.connection.finish(call.settled())
            yield rest
        finally:
            call.abandon()

    async def __aiter__(self) -> AsyncIterator[bytes]:
        call = self._call
        try:
            async for chunk in self._source.aiter_bytes():
                events = call.exchange.feed(chunk)
                if call.exchange.is_complete:
                    await call.connection.finish_async(call.settled())
                yield events
            rest = call.exchange.feed(None)
            await call.connection.finish_async(call.settled())
            yield rest
        finally:
            call.abandon()

    def close(self) -> None:
        self._call.abandon()
        self._source.close()

    async def aclose(self) -> None:
        self._call.abandon()
        await self._source.aclose()


@functools.cache
def events_class(http: Any) -> type:
    return type("Events", (Events, http.SyncByteStream, http.AsyncByteStream), {})


def is_stream(response: Any) -> bool:
    return "text/event-stream" in response.headers.get("content-type", "")


def is_live_stream(response: Any) -> bool:
    """A hook or a test's transport may have read the body already."""
    return is_stream(response) and not response.is_closed


@dataclass(frozen=True)
class Sender:
    """Sends the requests of one guarded client and its copies."""

    options: ModelOptions
    start: Callable[..., Started]
    start_async: Callable[..., Any]
    connection: Connection

    def send(self, send: Callable[..., Any], request: Any, **named: Any) -> Any:
        if not (api := api_of(request.method, request.url.path)):
            return send(request, **named)
        exchange = Exchange(api, request.read(), self.options)
        started = self.start(self.options.tool, exchange.arguments, estimate=exchange.estimate)
        call = ModelCall(exchange, started, self.connection)
        try:
            response = send(self.connection.do(call.sent(request)), **named)
            if response.is_success and not is_stream(response):
                response.read()
        except BaseException as error:
            with suppress(Unrecorded):
                self.connection.finish(call.failed(type(error).__name__, is_among(type(error), UNSENT)))
            raise
        self.connection.finish(call.received(response))
        return response

    async def send_async(self, send: Callable[..., Any], request: Any, **named: Any) -> Any:
        if not (api := api_of(request.method, request.url.path)):
            return await send(request, **named)
        exchange = Exchange(api, await request.aread(), self.options)
        started = await self.start_async(self.options.tool, exchange.arguments, estimate=exchange.estimate)
        call = ModelCall(exchange, started, self.connection)
        try:
            response = await send(await self.connection.do_async(call.sent(request)), **named)
            if response.is_success and not is_stream(response):
                await response.aread()
        except Exception as error:
            with suppress(Unrecorded):
                await self.connection.finish_async(call.failed(type(error).__name__, is_among(type(error), UNSENT)))
            raise
        except BaseException:
            # A cancellation must not wait for the ledger.
            call.abandon()
            raise
        await self.connection.finish_async(call.received(response))
        return response


class Http:
    """An HTTP client with another `send`. The original stays as it is, because unguarded clients may share it."""

    def __init__(self, original: Any, send: Callable[..., Any]) -> None:
        self.original, self.send = original, functools.partial(send, original.send)

    def __getattribute__(self, name: str) -> Any:
        # This includes `__class__`, which the libraries check.
        return vars_of(self)[name] if name in ("original", "send") else getattr(vars_of(self)["original"], name)


def vars_of(value: object) -> Any:
    return object.__getattribute__(value, "__dict__")


def guard_client(client: Any, sender: Sender) -> None:
    """Gives the client a subclass, of which `with_options` and `copy` then make their instances."""
    base: Any = type(client)
    package = next((name for name in LIBRARY_ERRORS if is_among(base, {f"{name}.BaseClient"})), None)
    if package is None:
        raise TypeError(f"a {base.__name__} is not a client of the packages openai or anthropic")
    if hasattr(base, "_assent_sender"):
        raise ValueError("this client is guarded already, and would be charged twice")
    # The libraries retry other exceptions, or report them as connection errors.
    carrier = type("Stopped", (getattr(sys.modules[package], LIBRARY_ERRORS[package]),), {})

    @contextmanager
    def carried() -> Iterator[None]:
        try:
            yield
        except (AssentError, ReplayError) as error:
            raise carrier(error) from None

    @contextmanager
    def unpacked() -> Iterator[None]:
        try:
            yield
        except Exception as error:
            if type(error) is carrier:
                raise error.args[0] from error.args[0].__cause__
            raise

    def send(*args: Any, **named: Any) -> Any:
        with carried():
            return sender.send(*args, **named)

    async def send_async(*args: Any, **named: Any) -> Any:
        with carried():
            return await sender.send_async(*args, **named)

    def request(*args: Any, **named: Any) -> Any:
        with unpacked():
            return base.request(*args, **named)

    async def request_async(*args: Any, **named: Any) -> Any:
        with unpacked():
            return await base.request(*args, **named)

    def refuse_websocket(*_: Any, **__: Any) -> None:
        raise unmetered("a WebSocket")

    is_async = inspect.iscoroutinefunction(base.request)
    guarded = send_async if is_async else send
    members: dict[str, object] = {
        "_assent_sender": sender,
        "request": request_async if is_async else request,
        # Every `connect` calls this for its URL.
        "_websocket_query_params": refuse_websocket,
    }
    if hasattr(base, "_send_request"):
        # With X.509 authentication, OpenAI sends through another HTTP client than `_client`.
        members["_send_request"] = lambda self, *args, **named: guarded(
            functools.partial(base._send_request, self), *args, **named
        )
    else:
        members["_client"] = property(
            lambda self: Http(vars(self)["_client"], guarded),
            lambda self, http: vars(self).update(_client=http.original if type(http) is Http else http),
        )
    client.__class__ = type(base.__name__, (base,), members)
