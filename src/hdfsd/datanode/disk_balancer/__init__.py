"""Adapter. The disk balancer: plans that even out the volumes of a node, and their execution. Read
`planner` first."""
