//! The checksums of block data. Twin: `ChunkChecksum.crcs` in `wire.checksum`.

use std::num::NonZeroUsize;

use pyo3::buffer::PyBuffer;
use pyo3::exceptions::{PyBufferError, PyValueError};
use pyo3::prelude::*;

const CRC32: u8 = 1;
const CRC32C: u8 = 2;
/// The size from which the GIL is released. Smaller data takes less time than handing the
/// interpreter to another thread.
const DETACHED_BYTES_MIN: usize = 32 << 10;

/// Returns the CRC of each chunk of `data`, big-endian, joined. `kind` is a `ChecksumType`.
#[pyfunction]
pub fn chunk_crcs(
    py: Python,
    kind: u8,
    chunk_bytes: NonZeroUsize,
    data: PyBuffer<u8>,
) -> PyResult<Vec<u8>> {
    let crc = crc_of(kind)?;
    let bytes = bytes_of(&data)?;
    let compute =
        || bytes.chunks(chunk_bytes.get()).flat_map(|chunk| crc(chunk).to_be_bytes()).collect();
    Ok(if bytes.len() < DETACHED_BYTES_MIN { compute() } else { py.detach(compute) })
}

/// Returns the CRC function of a `ChecksumType`.
pub fn crc_of(kind: u8) -> PyResult<fn(&[u8]) -> u32> {
    match kind {
        CRC32 => Ok(crc32fast::hash),
        CRC32C => Ok(crc32c::crc32c),
        _ => Err(PyValueError::new_err(format!("checksum type {kind} has no CRCs"))),
    }
}

fn bytes_of(buffer: &PyBuffer<u8>) -> PyResult<&[u8]> {
    if buffer.len_bytes() == 0 {
        return Ok(&[]);
    }
    if !buffer.is_c_contiguous() {
        return Err(PyBufferError::new_err("the data is not contiguous"));
    }
    // SAFETY: the memory is contiguous, and can't move or be freed while `buffer` exists. Packets
    // belong to the calling thread, so no other one writes to them.
    Ok(unsafe { std::slice::from_raw_parts(buffer.buf_ptr().cast(), buffer.len_bytes()) })
}
