"""Driver. Serves the HTTP endpoints of all daemons: pages, metrics, WebHDFS, HttpFS and the KMS.
Read `server.router` first."""
