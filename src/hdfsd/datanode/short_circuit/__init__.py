"""Adapter. Short-circuit reads: clients on this machine get the descriptors of replicas. Read
`domain_server` first."""
