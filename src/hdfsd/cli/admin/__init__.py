"""Adapter. The small administrative commands, such as `haadmin` and `cacheadmin`. Each command has
its own module; read `haadmin` first for an example."""
