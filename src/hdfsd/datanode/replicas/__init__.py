"""Core. The states of replicas and the decisions about them. Read `replica` first."""
