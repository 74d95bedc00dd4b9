"""Adapter. How a client tells a lost machine from slow work, without short time-outs. Read
`namenode_watch` first."""
