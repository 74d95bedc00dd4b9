"""Driver. Decides who may use a protocol, and for whom. Read `service_policy` first."""
