"""Driver. Takes the lock from a holder whose machine is lost, before its session has ended.

Read `rule` first: it decides when a machine counts as lost. `watch` gathers the evidence.
"""
