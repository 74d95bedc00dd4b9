"""Driver. A NameNode serves the namespace to clients, and directs the DataNodes. Read `server`
first. Calls arrive in `services`, and their changes are logged by `edits`."""
