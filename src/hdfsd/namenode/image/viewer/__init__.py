"""Core. The processors of `hdfsd oiv`, which convert images to text and back. Each processor has
its own module; read `to_xml` first."""
