"""Driver. Makes sure that the former active NameNode has stopped. Read `fencing` first."""
