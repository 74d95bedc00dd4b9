"""Adapter. The daemon's own process: logs, memory, stack dumps and forks. The modules are
independent; read `logs` first."""
