"""Secrets released by a chain of attesting HSM nodes: libenfilade for Python.

    with enfilade.Client() as client, client.unseal("unlock-db") as secret:
        use(secret.data)

AsyncClient offers the same calls for asyncio. The manual's page "libraries" has an introduction.
"""
from ._client import AsyncClient, Client, library_version, setup
from ._errors import Cancelled, Denied, Error, IntegrityError, InternalError, NotFound, Unavailable, UsageError
from ._request import Cancel, Options
from ._secret import Secret, Secrets
from ._values import Changed, Key, Notice, Result, Severity, Visit

__all__ = ["AsyncClient", "Cancel", "Cancelled", "Changed", "Client", "Denied", "Error", "IntegrityError", "InternalError", "Key",
           "NotFound", "Notice", "Options", "Result", "Secret", "Secrets", "Severity", "Unavailable", "UsageError", "Visit",
           "library_version", "setup"]
