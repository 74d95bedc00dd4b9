"""Core. Explains past failovers to operators, and forecasts the next. Read `explanation` first."""
