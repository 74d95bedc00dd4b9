"""Adapter. Reads and writes files for the many users of a web server. Read `user_sessions`
first."""
