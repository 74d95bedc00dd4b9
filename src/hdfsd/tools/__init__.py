"""Adapter. Holds the programs for operators and users, each in a folder with its command line:
doctor, deployment, migration, backup, balancing, copying, mirror, snapshots, mount and the commands
for journals. `console` has what they share. Read `snapshots.commands.command` first for an example.
"""
