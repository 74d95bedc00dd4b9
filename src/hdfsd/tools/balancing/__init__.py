"""Data. Moves replicas between DataNodes (the balancer) and between storage types (the mover). Read
`balancer` first. `usage_plan` and `policy_plan` choose the moves, and `engine` makes them."""
