"""Secrets released by a chain of attesting HSM nodes: libenfilade for Python.

    with enfilade.Client() as client, client.unseal("unlock-db") as secret:
        use(secret.data)

AsyncClient offers the same calls for asyncio. The manual's page "libraries" has an introduction.
"""
from ._c import TYPE_CHECKING
from ._errors import Cancelled, Denied, Error, IntegrityError, InternalError, NotFound, Unavailable, UsageError

__all__ = ["AsyncClient", "Cancel", "Cancelled", "Changed", "Client", "Denied", "Error", "IntegrityError", "InternalError", "Key",
           "NotFound", "Notice", "Options", "Result", "Secret", "Secrets", "Severity", "Unavailable", "UsageError", "Visit",
           "library_version", "setup"]

if TYPE_CHECKING:
    from ._client import AsyncClient, Client, library_version, setup
    from ._request import Cancel, Options
    from ._secret import Secret, Secrets
    from ._values import Changed, Key, Notice, Result, Severity, Visit
else:
    def __getattr__(name):
        """Imports the other modules at their first use, because they take longer than Python's own start."""
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

        from . import _client, _request, _secret, _values
        globals()[name] = (vars(_client) | vars(_request) | vars(_secret) | vars(_values))[name]
        return globals()[name]

    def __dir__():
        return sorted({*globals(), *__all__})
