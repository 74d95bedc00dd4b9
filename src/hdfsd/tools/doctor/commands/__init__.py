"""Adapter. Implements `hdfsd doctor` and `ok-to-stop`, and collects their facts. Read `doctor`
first."""
