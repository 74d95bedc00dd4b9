"""Driver. The ports in the simulator: virtual time, disks, networks and threads. Read `world`
first."""
