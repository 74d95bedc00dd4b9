"""Core. Holds the rules of a quorum that both its writer and its JournalNodes follow. Read `voters`
first."""
