"""The part of the module `dataclasses` that this package needs. Importing the real one would double the time of a program's start."""
TYPE_CHECKING = False  # type checkers take this name as true, and `typing` is slow to import too

if TYPE_CHECKING:
    from dataclasses import dataclass as dataclass
else:
    def dataclass(frozen, kw_only=False):
        def add_methods(cls):
            cls._fields = tuple(cls.__annotations__)
            cls.__match_args__ = () if kw_only else cls._fields
            cls.__init__, cls.__setattr__, cls.__delattr__, cls.__repr__ = initialise, refuse_change, refuse_change, describe
            cls.__eq__ = lambda self, other: vars(self) == vars(other) if type(other) is type(self) else NotImplemented
            cls.__hash__ = lambda self: hash(tuple(vars(self).values()))
            return cls
        return add_methods

    def initialise(self, *values, **named):
        kind = type(self)
        given = dict(zip(kind.__match_args__, values), **named)
        if len(given) != len(values) + len(named):
            raise TypeError(f"{kind.__name__}() got too many positional arguments")

        for name in kind._fields:
            if name not in given and not hasattr(kind, name):
                raise TypeError(f"{kind.__name__}() lacks the argument '{name}'")
            default = getattr(kind, name, None)
            vars(self)[name] = given.pop(name, {} if default == {} else default)  # instances must not share a dict
        if given:
            raise TypeError(f"{kind.__name__}() got an unexpected keyword argument '{min(given)}'")

    def refuse_change(self, name, *_):
        raise AttributeError(f"cannot change the field '{name}'")

    def describe(self):
        shown = (f"{name}={value!r}" for name, value in vars(self).items() if name not in getattr(self, "_omitted_from_repr", ()))
        return f"{type(self).__name__}({', '.join(shown)})"
