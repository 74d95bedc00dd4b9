"""Core. Defines the edits, which are the changes of the namespace, and how they are stored. Read
`ops` first: its declarations give both the binary form (`codec`) and the XML (`xml`)."""
