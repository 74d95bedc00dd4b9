"""Driver. Lets a standby's controller take the election's lock early, without waiting for the
session of its holder to end, if the holder's machine is lost.

Read `rule` first: it decides when a machine counts as lost. `watch` gathers the evidence.
`loss_rule` and `handover` do the same for a machine that loses many of its packets, and `cut_rule`
for a NameNode that is cut off from the JournalNodes.
"""
