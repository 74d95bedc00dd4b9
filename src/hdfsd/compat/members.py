"""Adapter. Adds the former names of `members.tsv` to a module that has just been loaded.

A line of that table has three columns: the present name of a module, a former name in that module,
and what the former name means now.

    former name     meaning             effect
    name            module:name         The function, class or constant is in another module.
    *               module              The package has all names of the module that it replaced.
    Class.name      other.attribute     The member is this attribute of the instance. A renamed
                                        field is also accepted by the constructor.
    Class.name      module:function     The function or property serves as the member.
    Class.*         module:names        These methods come from the instance's `__getattr__`.
    [Class.]name    @module:function    Calls go to the function, whose first argument is the
                                        present callable. This keeps a former signature.

A module in the last column is imported at the first use of the former name. Type checkers do not
see former names, so hdfsd's own code can't use them.
"""

from __future__ import annotations

import sys
from functools import wraps
from importlib import import_module
from importlib.machinery import PathFinder
from operator import attrgetter

TYPE_CHECKING = False  # Importing `typing` for this constant would slow down every command.
if TYPE_CHECKING:
    from collections.abc import Callable
    from types import ModuleType
    from typing import Any


def add_former_names(module: ModuleType, meanings: dict[str, str]) -> None:
    moved: dict[str, str] = {}
    aliases: dict[type, dict[str, str]] = {}
    wrappers: list[tuple[object, str, str]] = []
    for former, meaning in meanings.items():
        class_name, _, name = former.rpartition(".")
        owner: Any = getattr(module, class_name) if class_name else module
        if meaning.startswith("@"):
            wrappers.append((owner, name, meaning[1:]))
        elif name == "*" and owner is not module:
            for method in resolve(meaning):
                setattr(owner, method, _Forwarded(method))
        elif owner is module and (found := _without_import(module, name, meaning)) is not None:
            setattr(module, name, found)
        elif owner is module:
            moved[name] = meaning
        elif ":" in meaning:
            setattr(owner, name, _Borrowed(owner, name, meaning))
        else:
            aliases.setdefault(owner, {})[name] = meaning
    for cls, present_names in aliases.items():
        formerly(**present_names)(cls)
    for owner, name, wrapper in wrappers:
        setattr(owner, name, _wrapped(getattr(owner, name), wrapper))
    if moved:
        _forward(module, moved)


def resolve(reference: str) -> Any:
    """Returns the object that `module:name` refers to."""
    module, _, name = reference.partition(":")
    return attrgetter(name)(import_module(module))


def _without_import(module: ModuleType, name: str, meaning: str) -> object:
    """Returns a moved object or a stand-in for it, or None if that needs an import.

    This spares most modules a `__getattr__`, which slows down every access to their attributes.
    """
    source, _, present = meaning.partition(":")
    if source != "hdfsd.compat.functions":
        return vars(sys.modules[source]).get(present) if source in sys.modules else None

    def call(*values: object, **named: object) -> Any:
        return resolve(meaning)(*values, **named)

    call.__module__, call.__name__, call.__qualname__ = module.__name__, name, name
    return call


def _forward(module: ModuleType, moved: dict[str, str]) -> None:
    replaced = moved.pop("*", None)

    def former_attribute(name: str) -> object:
        if name in moved:
            return resolve(moved[name])
        if name == "__all__":
            names = [*vars(import_module(replaced) if replaced else module), *moved]
            return [one for one in names if not one.startswith("_")]
        # `from package import submodule` asks for an attribute first, which must not load more.
        if replaced and not name.startswith("__") and not _is_submodule(module, name):
            if hasattr(source := import_module(replaced), name):
                return getattr(source, name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    vars(module)["__getattr__"] = former_attribute


def _is_submodule(package: ModuleType, name: str) -> bool:
    return PathFinder.find_spec(f"{package.__name__}.{name}", package.__path__) is not None


def _wrapped(present: Callable[..., Any], wrapper: str) -> Callable[..., Any]:
    @wraps(present)
    def call(*values: object, **named: object) -> Any:
        return resolve(wrapper)(present, *values, **named)

    return call


class _Borrowed:
    """Stands for a member that another module defines, until its first use."""

    def __init__(self, cls: type, name: str, reference: str) -> None:
        self._cls, self._name, self._reference = cls, name, reference

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        setattr(self._cls, self._name, found := resolve(self._reference))
        return found.__get__(instance, owner) if hasattr(found, "__get__") else found

    def __set__(self, instance: object, value: object) -> None:
        setattr(self._cls, self._name, resolve(self._reference))
        setattr(instance, self._name, value)


class _Forwarded:
    """Shows a method in the class too, where subclasses and wrappers look for it."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __get__(self, instance: Any, owner: type | None = None) -> Any:
        return self._call if instance is None else instance.__getattr__(self._name)

    def _call(self, instance: object, *values: object, **named: object) -> Any:
        return self.__get__(instance)(*values, **named)


def formerly(**present_names: str) -> Callable[[Any], Any]:
    """Lets a class accept former names as attributes and as arguments of its constructor.

    Each keyword is a former name, and its value is the present one.
    """

    def decorate(cls: Any) -> Any:
        initialise = cls.__init__
        parameters = initialise.__code__.co_varnames if hasattr(initialise, "__code__") else ()
        keywords = {old for old, new in present_names.items() if new.split(".")[0] in parameters}

        @wraps(initialise)
        def initialise_by_any_name(self: object, *values: object, **named: object) -> None:
            # A former keyword overrides the present one, because `dataclasses.replace` adds the
            # unchanged value under the present keyword.
            for former in keywords.intersection(named):
                _pass_as(cls, named, present_names[former], named.pop(former))
            initialise(self, *values, **named)

        if keywords:
            cls.__init__ = initialise_by_any_name
        for former, present in present_names.items():
            setattr(cls, former, _alias(present))
        return cls

    return decorate


def _pass_as(cls: Any, named: dict[str, Any], path: str, value: object) -> None:
    """Adds an argument of a constructor, or changes a field of the dataclass in that argument."""
    from dataclasses import replace

    name, _, field = path.partition(".")
    if field:
        part = named[name] if name in named else cls.__dataclass_fields__[name].default
        value = replace(part, **{field: value})
    named[name] = value


def _alias(path: str) -> property:
    return property(attrgetter(path), lambda instance, value: _assign(instance, path, value))


def _assign(instance: object, path: str, value: object) -> None:
    """Sets an attribute of the instance or of a part. A frozen part is replaced by a copy."""
    from dataclasses import FrozenInstanceError, replace

    part_path, _, name = path.rpartition(".")
    part: Any = attrgetter(part_path)(instance) if part_path else instance
    try:
        setattr(part, name, value)
    except FrozenInstanceError:
        if not part_path:
            raise
        _assign(instance, part_path, replace(part, **{name: value}))
