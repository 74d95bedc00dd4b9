"""Driver. Finds the faults of a cluster and recommends remedies (`hdfsd doctor`). Read `diagnosis`
first. `collector` gathers the facts, which the modules `*_rules` judge."""
