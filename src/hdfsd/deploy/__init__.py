"""Setting up a production cluster: its files (`hdfsd init`) and its storage (`hdfsd prepare`)."""
