"""Driver. Takes the lock from a holder whose machine is lost, before its session has ended.

Read `rule` first: it decides when a machine counts as lost. `watch` gathers the evidence.
`loss_rule` and `handover` do the same for a machine that loses many of its packets, and `cut_rule`
for a NameNode that is cut off from the JournalNodes.
"""
