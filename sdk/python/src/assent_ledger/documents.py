"""The documents of users' own stores: their ids as memory keys, and their classes for a replay."""

from __future__ import annotations

import hashlib
import numbers
import os
import types
import uuid
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Literal

from .asking import text
from .names import NAME
from .outputs import qualified
from .rebuild import loaded_class
from .values import data

Classification = Literal["none", "internal", "confidential", "secret"]
CLASSIFICATIONS = ("none", "internal", "confidential", "secret")
ID_FIELDS = ("id", "id_", "_id", "node_id", "doc_id", "rowid")
TEXT_FIELDS = ("page_content", "pageContent", "text", "content", "document")


def checked_classification(level: object) -> str:
    if level not in CLASSIFICATIONS:
        raise ValueError(f"{level!r} is not a classification; give one of {', '.join(CLASSIFICATIONS)}")
    return str(level)


def memory_key(key: object) -> str:
    """The key itself if the ledger accepts it as a name, otherwise its SHA-256. Both SDKs agree on it."""
    if key is None or isinstance(key, bool) or key == "":
        raise ValueError(f"{key!r} cannot be a key")
    if isinstance(key, bytes):
        key = key.hex()
    elif isinstance(key, numbers.Integral):
        key = int(key)
    elif isinstance(key, os.PathLike):
        key = os.fspath(key)
    try:
        said = data(key) if not isinstance(key, str) else str.__str__(key)
    except TypeError:
        # Such as an ObjectId. The default text of an object is its address, which changes.
        if type(key).__str__ is object.__str__:
            raise TypeError(f"a {type(key).__name__} cannot be a key; give a string, a number or a UUID") from None
        said = str(key)
    name = said if isinstance(said, str) else text(said)
    return name if NAME.fullmatch(name) else f"sha256:{hashlib.sha256(name.encode(errors='replace')).hexdigest()}"


def member(document: Any, name: str) -> Any:
    if not isinstance(document, Mapping) and (value := getattr(document, name, None)) is not None:
        return value
    # Rows of databases take names without being mappings.
    with suppress(LookupError, TypeError):
        return document[name]
    return None


def id_of(document: Any) -> object:
    """A document's id where stores usually put it. One without an id is identified by its text."""
    if isinstance(document, str | numbers.Integral | uuid.UUID | os.PathLike):
        return document
    metadata = member(document, "metadata")
    places = [(document, ID_FIELDS), (metadata, ID_FIELDS), (document, TEXT_FIELDS)]
    for value in (member(holder, name) for holder, names in places for name in names):
        if value is not None and not callable(value) and value != "":
            return value
    if isinstance(document, tuple | list) and document:
        # `(document, score)`, or a row that starts with its id.
        return id_of(document[0])
    raise TypeError(f"cannot find the id of a {type(document).__name__}; give the retriever `id=lambda document: ...`")


def class_of(document: object) -> object:
    """The document's class, as JSON. Stores' methods often have no annotation that can be resolved."""
    return [class_of(each) for each in document] if type(document) is tuple else qualified(type(document))


def hint_of(described: Any) -> Any:
    if isinstance(described, list):
        return types.GenericAlias(tuple, tuple(map(hint_of, described)))
    return loaded_class(described)
