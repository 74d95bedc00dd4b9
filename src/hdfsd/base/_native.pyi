"""The interface of the extension in native/."""

VERSION: str
