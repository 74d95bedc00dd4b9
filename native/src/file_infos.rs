//! Turns a reply to `getListing` into fsspec's dictionaries. Twin: `_of_row` in `fsspec.infos`.

use prost::Message;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::PyDict;

const IS_DIR: u32 = 1;
const S_IFDIR: u32 = 0o040000;
const S_IFREG: u32 = 0o100000;

#[derive(Message)]
struct Reply {
    #[prost(message, optional, tag = 1)]
    listing: Option<Listing>,
}

#[derive(Message)]
struct Listing {
    #[prost(message, repeated, tag = 1)]
    rows: Vec<Row>,
    #[prost(uint32, optional, tag = 2)]
    remaining: Option<u32>,
}

#[derive(Message)]
struct Permission {
    #[prost(uint32, tag = 1)]
    bits: u32,
}

#[derive(Message)]
struct Row {
    #[prost(uint32, tag = 1)]
    kind: u32,
    #[prost(string, tag = 2)]
    name: String,
    #[prost(uint64, optional, tag = 3)]
    length: Option<u64>,
    #[prost(message, optional, tag = 4)]
    permission: Option<Permission>,
    #[prost(string, optional, tag = 5)]
    owner: Option<String>,
    #[prost(string, optional, tag = 6)]
    group: Option<String>,
    #[prost(uint64, optional, tag = 7)]
    modified_ms: Option<u64>,
    #[prost(uint32, tag = 10)]
    replication: u32,
    #[prost(uint64, tag = 11)]
    block_size: u64,
}

impl Row {
    fn info<'py>(&self, py: Python<'py>, prefix: &str) -> Option<Bound<'py, PyDict>> {
        // Python divides larger numbers more exactly.
        let modified_ms = self.modified_ms.filter(|&ms| ms < 1 << 53)?;
        if self.name.is_empty() || !(1..=3).contains(&self.kind) {
            return None;
        }
        let (kind, format) = match self.kind {
            IS_DIR => (intern!(py, "directory"), S_IFDIR),
            _ => (intern!(py, "file"), S_IFREG),
        };
        let info = PyDict::new(py);
        info.set_item(intern!(py, "name"), [prefix, &self.name].concat()).ok()?;
        info.set_item(intern!(py, "size"), self.length?).ok()?;
        info.set_item(intern!(py, "type"), kind).ok()?;
        info.set_item(intern!(py, "mode"), (self.permission.as_ref()?.bits & 0o1777) | format)
            .ok()?;
        info.set_item(intern!(py, "owner"), self.owner.as_ref()?).ok()?;
        info.set_item(intern!(py, "group"), self.group.as_ref()?).ok()?;
        info.set_item(intern!(py, "mtime"), modified_ms as f64 / 1000.0).ok()?;
        info.set_item(intern!(py, "replication"), self.replication).ok()?;
        info.set_item(intern!(py, "block_size"), self.block_size).ok()?;
        Some(info)
    }
}

/// Returns the children, the last name and the number of remaining children, or `None` for a reply
/// that is empty, unusual or damaged.
#[pyfunction]
pub fn listed_infos<'py>(
    py: Python<'py>,
    prefix: &str,
    reply: &[u8],
) -> Option<(Vec<Bound<'py, PyDict>>, Vec<u8>, u32)> {
    let mut listing = Reply::decode(reply).ok()?.listing?;
    let infos = listing.rows.iter().map(|row| row.info(py, prefix)).collect::<Option<_>>()?;
    Some((infos, listing.rows.pop()?.name.into_bytes(), listing.remaining?))
}
