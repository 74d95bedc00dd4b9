"""Driver. What the handlers of all protocols share. Read `handler_context` first."""
