"""Driver. Calls that take longer than their client waits (docs/users/clients.md#long-work). Read
`joins` first."""
