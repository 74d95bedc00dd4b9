"""Core. Erasure coding: where the bytes of a block group are, and the arithmetic of its parity.
Read `layout` first, then `coder`."""
