"""Core. Block tokens and delegation tokens, with their keys and files. Read `delegation` first."""
