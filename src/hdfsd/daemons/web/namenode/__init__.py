"""Driver. The NameNode's pages, beans and image transfers. Read `routes` first."""
