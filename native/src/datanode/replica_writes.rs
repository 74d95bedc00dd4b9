//! The system calls that create and finalize a replica, in groups that each release the GIL once.
//! Twins: `ReplicaFiles.create` and `Volume.move` in `datanode.disk`.
//!
//! A group that fails undoes its steps. Python then repeats them and reports the error.

use std::fs::{File, remove_file, rename};
use std::os::fd::{IntoRawFd, RawFd};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::PathBuf;

use pyo3::prelude::*;

/// The paths of a block file and its meta file.
type Paths = (PathBuf, PathBuf);

/// Creates both files, and writes the header of the meta file. The caller owns the descriptors.
#[pyfunction]
pub fn create_replica(py: Python, paths: Paths, header: &[u8]) -> Option<(RawFd, RawFd)> {
    let create =
        |path| File::options().read(true).write(true).create_new(true).mode(0o644).open(path);
    py.detach(|| {
        let data = create(&paths.0).ok()?;
        if let Ok(meta) = create(&paths.1) {
            if meta.write_all_at(header, 0).is_ok() {
                return Some((data.into_raw_fd(), meta.into_raw_fd()));
            }
            let _ = remove_file(&paths.1);
        }
        let _ = remove_file(&paths.0);
        None
    })
}

/// Renames the meta file and then the block file. Returns whether both have their new names.
#[pyfunction]
pub fn rename_replica(py: Python, old: Paths, new: Paths) -> bool {
    py.detach(|| {
        rename(&old.1, &new.1).is_ok()
            && rename(&old.0, &new.0).inspect_err(|_| drop(rename(&new.1, &old.1))).is_ok()
    })
}
