"""Driver. The HttpFS gateway."""
