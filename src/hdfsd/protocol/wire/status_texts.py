"""Data. The texts in a NameNode's status that controllers look for. The first two are Hadoop's."""

IN_SAFE_MODE = "The NameNode is in safemode."
"""The start of the reason for which a standby in safe mode is not ready."""
BY_COMMAND = "It was turned on manually."
"""The sentence that follows IN_SAFE_MODE after `dfsadmin -safemode enter`."""
TAKEOVER_WOULD_FAIL = "its takeover would fail"
"""The start of an obstacle that rules out every takeover, and not only an early one."""
