"""Core. Users from a directory: the searches for their groups, and the checks of their logins. Read
`group_search` first."""
