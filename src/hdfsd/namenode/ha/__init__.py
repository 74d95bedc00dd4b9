"""Driver. The transitions between standby, active and observer. Read `transition` first, then
`lifecycle`, which carries out its steps."""
