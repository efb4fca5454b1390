"""Lock names and client IDs."""

import os
import re
import sys
from hashlib import sha256
from pathlib import Path
from secrets import token_hex

MAX_NAME_BYTES = 128
#: Control characters, and surrogates, which have no UTF-8 encoding.
_FORBIDDEN = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\udfff]")


def is_valid_name(name: str) -> bool:
    return not _FORBIDDEN.search(name) and 0 < len(name.encode()) <= MAX_NAME_BYTES


def check_name(name: str) -> None:
    if not isinstance(name, str):
        raise TypeError(f"a lock name must be a str, not {type(name).__name__}")
    if not is_valid_name(name):
        raise ValueError(
            f"invalid lock name {name[: 2 * MAX_NAME_BYTES]!r}: "
            f"expected 1 to {MAX_NAME_BYTES} bytes of UTF-8 without control characters"
        )


def describe_lock(name: str | None) -> str:
    return "the default lock" if name is None else f"lock {name!r}"


def fit_name(name: str) -> str:
    """Returns a generated name unchanged if it is valid, and otherwise a readable prefix with a hash of the name."""
    if is_valid_name(name):
        return name
    suffix = "-" + sha256(name.encode(errors="surrogatepass")).hexdigest()[:16]
    prefix = _FORBIDDEN.sub("_", name).encode()[: MAX_NAME_BYTES - len(suffix)]
    return prefix.decode(errors="ignore") + suffix


def new_client_id() -> str:
    path = Path(sys.argv[0] if sys.argv else "")
    program = path.parent.name if path.name == "__main__.py" else path.stem
    program = re.sub(r"[^A-Za-z0-9._]+", "-", program).strip("-")[:32] or "python"
    return f"{program}-{os.getpid()}-{token_hex(8)}"
