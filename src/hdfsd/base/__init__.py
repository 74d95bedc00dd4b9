"""Data. Holds what every other package may import: ids, errors, paths and units, the settings
(`config`), the interfaces to the outside world (`ports`), and the files that all storage
directories have (`storage`). Read `errors` first."""
