//! Encodes the changes in an incremental block report.
//! Twin: `incremental_report` in `datanode.namenodes.messages`.

use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;
use pyo3::types::PyDict;

use crate::output::Output;

/// `datanode.replicas.block_change.BlockChange`.
#[derive(FromPyObject)]
pub struct Change {
    storage_id: PyBackedStr,
    status: i64,
    block: Block,
    delete_hint: PyBackedStr,
    was_corrupt: bool,
}

#[derive(FromPyObject)]
struct Block {
    block_id: i64,
    gen_stamp: u64,
    num_bytes: u64,
}

/// Returns the field `blocks` of the request. `storages` has the DatanodeStorageProto of each
/// storage id. Declines changes on other storages, with hints, or of replicas that were corrupt.
#[pyfunction]
pub fn encode_changes(mut changes: Vec<Change>, storages: &Bound<PyDict>) -> Option<Vec<u8>> {
    if changes.iter().any(|change| change.was_corrupt || !change.delete_hint.is_empty()) {
        return None;
    }
    let mut out = Vec::new();
    while let Some(id) = changes.first().map(|change| change.storage_id.to_string()) {
        let storage = storages.get_item(&id).ok()??;
        let storage: &[u8] = storage.extract().ok()?;
        out.message(3, |part| {
            part.bytes(1, id.as_bytes());
            for change in changes.iter().filter(|change| *change.storage_id == id) {
                part.message(2, |line| {
                    line.message(1, |block| {
                        block.number(1, change.block.block_id);
                        block.number(2, change.block.gen_stamp as i64);
                        block.number(3, change.block.num_bytes as i64);
                    });
                    line.number(3, change.status);
                });
            }
            part.bytes(3, storage);
        });
        changes.retain(|change| *change.storage_id != id);
    }
    Some(out)
}
