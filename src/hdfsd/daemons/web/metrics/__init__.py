"""Driver. `/jmx`, `/metrics` and `/prom`, with the beans that all daemons have. Read `monitoring`
first."""
