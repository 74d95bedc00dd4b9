"""Driver. Shows a NameNode's figures in /jmx and /metrics. Read `namenode_beans` first."""
