"""Driver. The NameNode's work that no call starts: loading, monitors and images. Read `monitors`
first."""
