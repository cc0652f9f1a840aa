"""A lock that is safe across a fork."""

from __future__ import annotations

import os
import threading


class ProcessLock:
    """One lock for each process. A child must not inherit a held lock, because the thread that would release it is gone."""

    def __init__(self) -> None:
        self._locks: dict[int, threading.Lock] = {}

    @property
    def current(self) -> threading.Lock:
        return self._locks.setdefault(os.getpid(), threading.Lock())
