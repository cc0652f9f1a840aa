"""Reads a description and generates valid values for its schemas, independently of the importer."""

import json
import math
import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import yaml
from openapi_schema_validator import OAS30WriteValidator, OAS31Validator, oas30_format_checker, oas31_format_checker
from rstr.xeger import Xeger

Json = dict[str, Any]
METHODS = ("get", "head", "post", "put", "patch", "delete", "options", "trace")
# OpenAPI says to ignore these parameters, which openapi-core does not.
IGNORED_HEADERS = ("accept", "content-type", "authorization")
FORMATS = {
    "date": "2024-02-29",
    "date-time": "2024-02-29T12:00:00Z",
    "uuid": "123e4567-e89b-42d3-a456-426614174000",
    "uri": "https://a.test/b?c=d&e",
    "email": "a+b@a.test",
    "byte": "YWJj",
    "ipv4": "192.0.2.1",
    "ipv6": "2001:db8::1",
}


class Loader(yaml.CSafeLoader):
    """Reads dates, times, `on` and `no` as strings, as YAML 1.2 does."""


Loader.yaml_implicit_resolvers = {
    first: [
        (tag, pattern)
        for tag, pattern in resolvers
        if not tag.endswith((":timestamp", ":value")) and first not in tuple("yYnNoO")
    ]
    for first, resolvers in yaml.CSafeLoader.yaml_implicit_resolvers.items()
} | {"n": [("tag:yaml.org,2002:null", re.compile("^null$"))]}


def load(file: Path) -> Any:
    text = file.read_text(encoding="utf-8-sig")
    return json.loads(text if file.suffix == ".json" else json.dumps(yaml.load(text, Loader)))


class Description:
    """A description as one document with only local references, so that no library fetches anything."""

    def __init__(self, file: Path) -> None:
        self.file = file.resolve()
        self._places, self._files = {self.file: "#"}, dict[str, Any]()
        self.formats: set[str] = set()
        self.root: Json = self._link(load(self.file), self.file)
        self.root["x-files"] = self._files
        is_old = self.root["openapi"].startswith("3.0")
        validator, formats = (
            (OAS30WriteValidator, oas30_format_checker) if is_old else (OAS31Validator, oas31_format_checker)
        )
        self._validator = validator(self.root, format_checker=formats)

    def _local(self, reference: str, within: Path) -> str:
        name, _, pointer = reference.partition("#")
        file = (within.parent / unquote(name)).resolve() if name else within
        if not file.is_relative_to(self.file.parent) or not file.is_file():
            return "#/missing"
        if file not in self._places:
            key = f"f{len(self._places)}"
            self._places[file] = f"#/x-files/{key}"
            self._files[key] = self._link(load(file), file)
        return self._places[file] + pointer

    def _link(self, value: Any, within: Path) -> Any:
        if isinstance(value, list):
            return [self._link(item, within) for item in value]
        if not isinstance(value, dict):
            return value
        linked = {name: self._link(item, within) for name, item in value.items()}
        if isinstance(value.get("$ref"), str):
            linked["$ref"] = self._local(value["$ref"], within)
        if isinstance(value.get("format"), str):
            self.formats.add(value["format"])
        if isinstance(value.get("propertyName"), str) and "mapping" in value:
            linked["mapping"] = {name: self._local(target, within) for name, target in value["mapping"].items()}
        return linked

    def resolve(self, value: Any) -> Any:
        while isinstance(value, dict) and "$ref" in value:
            steps, value = unquote(value["$ref"]).split("/")[1:], self.root
            for step in steps:
                value = value[int(step) if isinstance(value, list) else step.replace("~1", "/").replace("~0", "~")]
        return value

    def operations(self) -> Iterator[tuple[str, str, Json]]:
        """Each method, path and operation. The operation includes the parameters of its path."""
        for path, item in self.root["paths"].items():
            item = self.resolve(item)
            for method in (method for method in METHODS if method in item):
                operation = self.resolve(item[method])
                listed = map(self.resolve, item.get("parameters", []) + operation.get("parameters", []))
                listed = [one for one in listed if one["in"] != "header" or one["name"].lower() not in IGNORED_HEADERS]
                yield (
                    method,
                    path,
                    operation | {"parameters": list({(one["in"], one["name"]): one for one in listed}.values())},
                )

    def sample(self, schema: Any, text: str) -> Any:
        """A valid value with as many optional members as possible, or None. Free strings are `text`."""
        for attempt in range(60):
            value = self._sample(schema, random.Random(attempt), text, 0.9**attempt, 0)
            if value is not None and self._validator.evolve(schema=schema).is_valid(value):
                return value
        return None

    def _flatten(self, schema: Any, chance: random.Random) -> Json:
        """A schema merged with its `allOf` and one of its alternatives."""
        schema = self.resolve(schema)
        schema = schema if isinstance(schema, dict) else {}
        chosen = [chance.choice(schema[keyword]) for keyword in ("oneOf", "anyOf") if schema.get(keyword)]
        merged: Json = {"properties": {}, "required": []}
        for part in [schema, *(self._flatten(part, chance) for part in schema.get("allOf", []) + chosen)]:
            properties, required = dict(merged["properties"]), part.get("required")
            for name, inner in self.resolve(part.get("properties", {})).items():
                properties[name] = {"allOf": [properties[name], inner]} if name in properties else inner
            required = merged["required"] + (required if isinstance(required, list) else [])
            merged |= part | {"properties": properties, "required": required}
        return merged

    def _sample(self, schema: Any, chance: random.Random, text: str, density: float, depth: int) -> Any:
        schema = self._flatten(schema, chance)
        if "const" in schema or schema.get("enum"):
            return chance.choice(schema.get("enum") or [schema["const"]]) if "const" not in schema else schema["const"]
        kind = schema.get("type", "object" if schema["properties"] else "array" if "items" in schema else "string")
        kind = next((one for one in kind if one != "null"), "null") if isinstance(kind, list) else kind
        if kind == "null" or depth > 12:
            return None
        if kind == "object":
            members = {}
            for name, inner in (dict.fromkeys(schema["required"], True) | schema["properties"]).items():
                is_wanted = name in schema["required"] or (depth < 4 and chance.random() < density)
                if is_wanted and not self._flatten(inner, chance).get("readOnly"):
                    value = self._sample(inner, chance, text, density, depth + 1)
                    members |= {name: value} if value is not None or name in schema["required"] else {}
            return members
        if kind == "array":
            count = min(
                max(schema.get("minItems", 0), 2 if depth < 2 and density > 0.5 else 1), schema.get("maxItems", 99)
            )
            return [self._sample(schema.get("items", {}), chance, text, density, depth + 1) for _ in range(count)]
        if kind in ("integer", "number"):
            low = math.ceil(schema.get("minimum", min(0, schema.get("maximum", 0))))
            return min(low + chance.randint(1, 9), schema.get("maximum", math.inf))
        if kind == "boolean":
            return chance.random() < 0.5
        if "pattern" in schema:
            return Xeger(chance).xeger(schema["pattern"])
        free = f"{text}{chance.randint(0, 99)}".ljust(schema.get("minLength", 0), "x")
        return FORMATS.get(schema.get("format"), free[: schema.get("maxLength")].strip())
