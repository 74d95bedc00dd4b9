"""Core. Holds the failover controller, which runs beside each NameNode, watches its health, and
takes part in the election of the active one. Read `controller` first. `policy` decides whether to
stand for election, and `elector` decides the steps of the election.

`fence` stops the former active NameNode, `takeover` replaces it early if its machine is lost, and
`reports` explains failovers to operators. The modules use these terms:

- The lock is a record in the lock service: ZooKeeper, etcd, Kubernetes or a file. The controller
  that has it is the holder, and makes its NameNode active.
- The breadcrumb is a second record, which outlasts the lock and names the NameNode that was made
  active last. The next holder fences that NameNode, which means making sure that it is no longer
  active.
- A controller cedes if it leaves the election for a while on request. It yields if it lets others
  take a free lock first, and it seizes the lock if it takes it from a holder that still has a
  session.
"""
