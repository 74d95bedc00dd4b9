"""Driver. The HttpFS gateway. Read `gateway` first."""
