"""Access to the files in the assets directory next to the script."""

from __future__ import annotations

from . import _host


def asset(name: str) -> bytes:
    """Returns a file from the assets directory next to the script. Read it at module level, once per instance."""
    if _host.assets is not None:
        found = _host.assets.get(name)
        if found is None:
            raise FileNotFoundError(f"the module has no asset {name!r}; it has {', '.join(sorted(_host.assets)) or 'none'}")
        return found
    return _beside_caller(name)


def _beside_caller(name: str) -> bytes:
    """In a test, the script is the first file on the stack that is outside this package."""
    import inspect
    from pathlib import Path

    frame = inspect.currentframe()
    while frame and frame.f_globals.get("__name__", "").partition(".")[0] == "weir":
        frame = frame.f_back
    if frame is None:
        raise FileNotFoundError(name)
    return (Path(frame.f_code.co_filename).parent / "assets" / name).read_bytes()
