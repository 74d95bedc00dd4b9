//! Lists a DataNode's replicas: from a directory, and into a full block report.
//! Twins: `datanode.disk.replica_loader` and `datanode.namenodes.reporter`.

use std::path::{Path, PathBuf};

use pyo3::prelude::*;

use crate::output::Output;

/// `directory_key` in `datanode.replicas.layout`.
const DIRECTORY_BITS: i64 = 0x1F_1F00;

/// Returns the ids, lengths and stamps of the replicas in a directory, sorted by id, as three arrays
/// of 64-bit numbers. Returns `None` unless the directory holds only pairs of a block file and a
/// meta file, whose sizes match with the default checksum, and which belong in one directory.
#[pyfunction]
pub fn list_replicas(py: Python, directory: PathBuf) -> Option<[Vec<u8>; 3]> {
    py.detach(|| columns_of(&directory))
}

fn columns_of(directory: &Path) -> Option<[Vec<u8>; 3]> {
    let mut files = Vec::new();
    for entry in directory.read_dir().ok()? {
        let entry = entry.ok()?;
        files.push((parse_name(entry.file_name().to_str()?)?, entry));
    }
    // This is also about the order of the inodes, which spares a rotating disk many seeks.
    files.sort_unstable_by_key(|(name, _)| *name);
    let ((first_id, _), _) = files.first()?;
    let mut columns: [Vec<u8>; 3] = Default::default();
    for pair in files.chunk_by(|((one, _), _), ((next, _), _)| one == next) {
        let [((id, None), data), ((_, Some(stamp)), meta)] = pair else { return None };
        let (data, meta) = (data.metadata().ok()?, meta.metadata().ok()?);
        let is_ordinary = data.is_file()
            && meta.is_file()
            && meta.len() == 7 + 4 * data.len().div_ceil(512)
            && (id ^ first_id) & DIRECTORY_BITS == 0;
        if !is_ordinary {
            return None;
        }
        for (column, value) in columns.iter_mut().zip([*id, data.len() as i64, *stamp]) {
            column.extend(value.to_ne_bytes());
        }
    }
    Some(columns)
}

/// Returns the block id in a file's name, with the stamp if it is a meta file.
fn parse_name(name: &str) -> Option<(i64, Option<i64>)> {
    let numbers = name.strip_prefix("blk_").filter(|rest| !rest.contains('+'))?;
    let Some(both) = numbers.strip_suffix(".meta") else {
        return Some((numbers.parse().ok()?, None));
    };
    let (id, stamp) = both.split_once('_')?;
    Some((id.parse().ok()?, Some(stamp.parse::<u64>().ok()?.try_into().ok()?)))
}

/// Encodes (id, length, stamp, state) entries, and returns their number and the buffers.
#[pyfunction]
pub fn encode_report(
    entries: &Bound<PyAny>,
    buffer_bytes: usize,
) -> PyResult<(usize, Vec<Vec<u8>>)> {
    let (mut count, mut buffers, mut current) = (0, Vec::new(), Vec::new());
    for entry in entries.try_iter()? {
        let (id, length, stamp, state): (i64, u64, u64, u64) = entry?.extract()?;
        for number in [(id << 1 ^ id >> 63) as u64, length, stamp, state] {
            current.varint(number);
        }
        count += 1;
        if current.len() >= buffer_bytes {
            buffers.push(current.clone());
            current.clear();
        }
    }
    if !current.is_empty() || buffers.is_empty() {
        buffers.push(current);
    }
    Ok((count, buffers))
}
