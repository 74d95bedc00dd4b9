"""Core. Turns the facts about a cluster into findings. Read `namenode_rules` first."""
