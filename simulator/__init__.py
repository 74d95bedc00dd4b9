"""Driver. Runs the production drivers on virtual time, with faults that a seed decides. Read
`worlds.cluster_seeds` first for one whole run, then `checkers` for what must hold."""
