"""Adapter. `python -m hdfsd` is the command `hdfsd`."""

import sys

from hdfsd.cli.main import main

if __name__ == "__main__":
    sys.exit(main())
