"""Driver. Routing, access checks and the helpers that build responses. Read `router` first."""
