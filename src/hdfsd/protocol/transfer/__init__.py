"""Data. Connections of the data transfer protocol, as DataNodes and their clients use them. Read
`stream` first."""
