"""Driver. The pages that every daemon serves, such as `/conf` and `/logLevel`. Read `daemon_pages`
first."""
