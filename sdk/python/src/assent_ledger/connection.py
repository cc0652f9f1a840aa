"""Makes the attempts of `asking.py` over HTTP: in the calling thread, or in the running event loop."""

from __future__ import annotations

import asyncio
import ssl
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Generic, Protocol, TypeVar

import httpx

from .asking import Attempt, Reply, Steps
from .batching import Batcher, Member, is_enabled
from .errors import AssentError
from .identity import Identity
from .interrupts import wrapped_interrupt
from .locks import PerProcess
from .trust import Pinned

ATTEMPT_SECONDS = 3.0
CONNECT_SECONDS = 2.0
CONNECTIONS_MAX = 16
# An agent thinks for a while between two calls.
LIMITS = httpx.Limits(keepalive_expiry=120)
# A node on this machine is never behind a proxy, whatever the environment says of others.
DIRECT: Mapping[str, None] = {f"all://{host}": None for host in ("127.0.0.1", "localhost", "[::1]")}

T = TypeVar("T")
C = TypeVar("C")
S = TypeVar("S")


@dataclass(frozen=True)
class Target:
    """A node, and how to ask it."""

    address: str
    token: str = field(repr=False)
    tls: ssl.SSLContext = field(repr=False)
    domain: str | None = None
    identity: Identity | None = None
    """The source of bearer tokens, if they come from an exchange. `token` is then only a secret of this process."""


class StaleCredential(Reply):
    """The refusal of an exchanged credential. The attempt is repeated once with a new one."""


class Source(Protocol):
    """Knows which node to ask."""

    @property
    def now(self) -> Target | None:
        """The node to ask, if it is known."""

    def find(self) -> Target:
        """Finds one; this may take a while."""

    def lost(self, target: Target) -> None:
        """Takes note that a node gave no answer, or none that helps."""

    @property
    def pinned(self) -> Pinned | None:
        """What the answers of the nodes found so far are verified against."""


@dataclass
class Progress:
    """How far steps have come, so that another thread can take them over."""

    attempt: Attempt | None = None
    """The attempt that is being made. Repeating it is safe, since it has its request id."""
    has_sent: bool = False


class Connection:
    """Keeps the connections to a ledger: of this process to the one, of each event loop to the other kind of client."""

    def __init__(self, source: Source) -> None:
        self._source = source
        self._answered = 0.0
        self._pools = PerProcess(partial(Pools, is_enabled()))

    def do(self, steps: Steps[T], undo: Callable[[T], Steps[None]] | None = None) -> T:
        """Takes the steps in this thread. If they are interrupted after something was sent, they go on in the background, then `undo`."""
        progress = Progress()
        with self._undone(steps, progress, undo):
            return self._drive(steps, progress)

    async def do_async(self, steps: Steps[T], undo: Callable[[T], Steps[None]] | None = None) -> T:
        """`do` in this event loop."""
        progress = Progress()
        with self._undone(steps, progress, undo):
            return await self._drive_async(steps, progress)

    def finish(self, steps: Steps[None]) -> None:
        """Takes steps that go on in the background if they are interrupted."""
        progress = Progress(has_sent=True)
        with self._undone(steps, progress, nothing):
            self._drive(steps, progress)

    async def finish_async(self, steps: Steps[None]) -> None:
        """`finish` in this event loop."""
        progress = Progress(has_sent=True)
        with self._undone(steps, progress, nothing):
            await self._drive_async(steps, progress)

    def do_later(self, steps: Steps[None]) -> None:
        """Takes the steps in the background."""
        in_background(lambda: self.do(steps))

    @contextmanager
    def _undone(self, steps: Steps[T], progress: Progress, undo: Callable[[T], Steps[None]] | None) -> Iterator[None]:
        try:
            yield
        except BaseException:
            if undo and progress.attempt and progress.has_sent:
                in_background(lambda: self.do(undo(self._drive(steps, progress))))
            raise

    def _drive(self, steps: Steps[T], progress: Progress) -> T:
        try:
            attempt = progress.attempt or next(steps)
            while True:
                progress.attempt = attempt
                try:
                    reply = self._send(attempt, progress)
                except Exception as error:
                    attempt = failed(steps, progress, error)
                else:
                    progress.attempt = None
                    attempt = steps.send(reply)
        except StopIteration as end:
            done: T = end.value
            return done

    async def _drive_async(self, steps: Steps[T], progress: Progress) -> T:
        try:
            attempt = next(steps)
            while True:
                progress.attempt = attempt
                try:
                    reply = await self._send_async(attempt, progress)
                except Exception as error:
                    attempt = failed(steps, progress, error)
                else:
                    progress.attempt = None
                    attempt = steps.send(reply)
        except StopIteration as end:
            done: T = end.value
            return done

    def _send(self, attempt: Attempt, progress: Progress) -> Reply:
        reply = self._send_once(attempt, progress)
        return self._send_once(replace(attempt, pause=0), progress) if isinstance(reply, StaleCredential) else reply

    async def _send_async(self, attempt: Attempt, progress: Progress) -> Reply:
        reply = await self._send_once_async(attempt, progress)
        if isinstance(reply, StaleCredential):
            return await self._send_once_async(replace(attempt, pause=0), progress)
        return reply

    def _send_once(self, attempt: Attempt, progress: Progress) -> Reply:
        if attempt.pause:
            time.sleep(attempt.pause)
        begun = time.monotonic()
        target = self._source.now or self._source.find()
        # A node that has to be started takes its own time.
        until = attempt.until + time.monotonic() - begun
        token = self._token(target) or self._obtain(target, until, attempt.timeout_factor)
        if isinstance(token, Reply):
            return token
        attempt, since = replace(attempt, until=until), time.monotonic()
        with self._turn(target, token, attempt, since, progress) as member:
            reply = (member.wait() if member else None) or self._request(target, token, since, progress, attempt)
        return self._heard(target, token, reply)

    def _request(self, target: Target, token: str, since: float, progress: Progress, attempt: Attempt) -> Reply:
        clients = self._of_process(target)
        with clients.free, clients.one() as client:
            sent = request(target, token, attempt, attempt.until + self._queued(since))
            progress.has_sent = True
            try:
                return self._received(client.request(**sent))
            except httpx.RequestError:
                self._source.lost(target)
                raise

    async def _send_once_async(self, attempt: Attempt, progress: Progress) -> Reply:
        # Waiting for a busy event loop does not count against patience.
        begun = time.monotonic() + attempt.pause
        await asyncio.sleep(attempt.pause)
        target = self._source.now or await asyncio.to_thread(self._source.find)
        until = attempt.until + time.monotonic() - begun
        token: str | Reply = self._token(target) or ""
        if not token:
            token = await asyncio.to_thread(self._obtain, target, until, attempt.timeout_factor)
        if isinstance(token, Reply):
            return token
        attempt, since = replace(attempt, until=until), time.monotonic()
        with self._turn(target, token, attempt, since, progress) as member:
            reply = await member.wait_async() if member else None
            reply = reply or await self._request_async(target, token, since, progress, attempt)
        return self._heard(target, token, reply)

    async def _request_async(
        self, target: Target, token: str, since: float, progress: Progress, attempt: Attempt
    ) -> Reply:
        clients = self._of_loop(target)
        async with clients.free:
            with clients.one() as client:
                sent = request(target, token, attempt, attempt.until + self._queued(since))
                progress.has_sent = True
                try:
                    return self._received(await client.request(**sent))
                except httpx.RequestError:
                    self._source.lost(target)
                    raise

    @contextmanager
    def _turn(
        self, target: Target, token: str, attempt: Attempt, since: float, progress: Progress
    ) -> Iterator[Member | None]:
        """The attempt's place in a batch, if it has to wait for one."""
        # Only attempts with the same timeout share a request, so that none waits beyond its own.
        key = (id(target), token, round(min(attempt.until - since, ATTEMPT_SECONDS), 1))
        send = partial(self._request, target, token, since, Progress())
        with self._pools.current.batcher.turn(key, attempt, trace().get("traceparent", ""), send) as member:
            try:
                yield member
            finally:
                if member and not member.withdraw():
                    progress.has_sent = True

    def _token(self, target: Target) -> str | None:
        """The bearer token, unless an exchange has to come first."""
        return target.identity.current(partial(self._exchange, target)) if target.identity else target.token

    def _obtain(self, target: Target, until: float, timeout_factor: int) -> str | Reply:
        def send(attempt: Attempt) -> Reply:
            return self._exchange(target, replace(attempt, timeout_factor=timeout_factor))

        return target.identity.obtain(send, until) if target.identity else target.token

    def _exchange(self, target: Target, attempt: Attempt) -> Reply:
        """Sends a request without a bearer token."""
        with self._of_process(target).one() as client:
            try:
                response = client.request(**request(target, "", attempt, attempt.until))
                return self._heard(target, "", self._received(response))
            except httpx.RequestError:
                self._source.lost(target)
                raise

    def _queued(self, since: float) -> float:
        """How long a call has waited for its turn while others got answers: that is no sign of a ledger that gives none."""
        return time.monotonic() - since if self._answered > since else 0.0

    def _received(self, response: httpx.Response) -> Reply:
        self._answered = time.monotonic()
        return Reply(response.status_code, response.content)

    def _heard(self, target: Target, token: str, reply: Reply) -> Reply:
        if reply.status >= 500:
            # Stopping, fenced, or cut off from its leader: another node may do better.
            self._source.lost(target)
        if reply.status == httpx.codes.UNAUTHORIZED and target.identity and token:
            target.identity.discard(token)
            return StaleCredential(reply.status, reply.body, reply.parsed)
        return reply

    def _of_process(self, target: Target) -> Clients[httpx.Client, threading.Semaphore]:
        pools = self._pools.current
        with pools.lock:
            if pools.threads is None or pools.threads[0] is not target.tls:
                make = partial(httpx.Client, verify=target.tls, limits=LIMITS, mounts=DIRECT)
                pools.threads = (target.tls, Clients(make, threading.Semaphore(CONNECTIONS_MAX)))
            return pools.threads[1]

    def _of_loop(self, target: Target) -> Clients[httpx.AsyncClient, asyncio.Semaphore]:
        """Those of the running event loop: connections do not survive their loop."""
        loop, pools = asyncio.get_running_loop(), self._pools.current
        with pools.lock:
            if loop not in pools.loops or pools.loops[loop][0] is not target.tls:
                # Connections keep their loop alive, and a closed one keeps its connections open.
                pools.loops = {each: held for each, held in pools.loops.items() if not each.is_closed()}
                make = partial(httpx.AsyncClient, verify=target.tls, limits=LIMITS, mounts=DIRECT)
                pools.loops[loop] = (target.tls, Clients(make, asyncio.Semaphore(CONNECTIONS_MAX)))
            return pools.loops[loop][1]


class Pools:
    """The connections and batches of one process."""

    def __init__(self, is_batching: bool) -> None:
        self.lock = threading.Lock()
        self.batcher = Batcher(is_batching)
        self.threads: tuple[ssl.SSLContext, Clients[httpx.Client, threading.Semaphore]] | None = None
        self.loops: dict[
            asyncio.AbstractEventLoop, tuple[ssl.SSLContext, Clients[httpx.AsyncClient, asyncio.Semaphore]]
        ] = {}


class Clients(Generic[C, S]):
    """Clients with one connection each. One client with many looks at all of them for every request."""

    def __init__(self, make: Callable[[], C], free: S) -> None:
        self.free = free
        """To be held while one is used."""
        self._make = make
        self._idle: list[C] = []

    @contextmanager
    def one(self) -> Iterator[C]:
        """The one that was used last, whose connection is the likeliest to be there still."""
        try:
            client = self._idle.pop()
        except IndexError:
            client = self._make()
        try:
            yield client
        finally:
            self._idle.append(client)


def failed(steps: Steps[Any], progress: Progress, error: Exception) -> Attempt:
    """Passes an attempt's failure to its steps. Any other exception interrupts them, and the attempt stays in progress."""
    if interrupt := wrapped_interrupt(error):
        raise interrupt from None
    if not isinstance(error, httpx.HTTPError | AssentError | OSError):
        raise error
    progress.attempt = None
    return steps.throw(error)


def nothing(_: object) -> Steps[None]:
    yield from ()


def in_background(work: Callable[[], None]) -> None:
    """Works in a thread, which outlives an event loop and delays the program's exit. If it fails, the call stays without an outcome."""

    def quietly() -> None:
        with suppress(Exception):
            work()

    if sys.is_finalizing():
        return
    if not threading.main_thread().is_alive():
        # The program is exiting, and would not wait for a new thread.
        return quietly()
    threading.Thread(target=quietly, name="assent-outcome", daemon=False).start()


def trace() -> dict[str, str]:
    """Where the caller is in a trace, if the program uses OpenTelemetry: the ledger's nodes go on with it."""
    api = sys.modules.get("opentelemetry.trace")
    if api is None:
        return {}
    span = api.get_current_span().get_span_context()
    known = f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"
    return {"traceparent": known} if span.is_valid else {}


def request(target: Target, token: str, attempt: Attempt, until: float) -> dict[str, Any]:
    """An attempt as httpx takes it. It may have waited for too long already."""
    left = until - time.monotonic()
    if left <= 0:
        raise httpx.PoolTimeout("too many calls are in flight")
    timeout = min(left, ATTEMPT_SECONDS * attempt.timeout_factor)
    bearer = {"authorization": f"Bearer {token}"} if token else {}
    return {
        "method": "GET" if attempt.body is None else "POST",
        "url": target.address + attempt.path,
        "content": attempt.body,
        "headers": {**bearer, "content-type": "application/json", **trace()},
        "timeout": httpx.Timeout(timeout, connect=min(left, CONNECT_SECONDS)),
        "extensions": {"sni_hostname": target.domain} if target.domain else {},
    }
