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
    let checksum = Checksum::new(kind, chunk_bytes)?;
    let bytes = bytes_of(&data)?;
    let compute = || checksum.crcs(bytes);
    Ok(if bytes.len() < DETACHED_BYTES_MIN { compute() } else { py.detach(compute) })
}

/// A type of CRC with the size of its chunks.
pub struct Checksum {
    kind: u8,
    chunk_bytes: usize,
}

impl Checksum {
    pub fn new(kind: u8, chunk_bytes: NonZeroUsize) -> PyResult<Self> {
        match kind {
            CRC32 | CRC32C => Ok(Self { kind, chunk_bytes: chunk_bytes.get() }),
            _ => Err(PyValueError::new_err(format!("checksum type {kind} has no CRCs"))),
        }
    }

    /// Does the work of `chunk_crcs`.
    pub fn crcs(&self, bytes: &[u8]) -> Vec<u8> {
        let (size, mut crcs) = (self.chunk_bytes, Vec::new());
        #[cfg(target_arch = "x86_64")]
        if self.kind == CRC32C && size % 8 == 0 && is_x86_feature_detected!("sse4.2") {
            // SAFETY: the processor has the instruction.
            crcs = unsafe { interleaved_crc32cs(bytes, size) };
        }
        let crc = if self.kind == CRC32C { crc32c::crc32c } else { crc32fast::hash };
        let rest = &bytes[crcs.len() / 4 * size..];
        crcs.extend(rest.chunks(size).flat_map(|chunk| crc(chunk).to_be_bytes()));
        crcs
    }
}

/// Returns the CRC32C of the chunks, without a rest of fewer than four. `size` is a multiple of 8.
///
/// Each step of a CRC waits for the last one, so four CRCs take little longer than one. They come
/// from the four quarters of the data, because the processor prefetches only long runs.
#[cfg(target_arch = "x86_64")]
#[target_feature(enable = "sse4.2")]
unsafe fn interleaved_crc32cs(bytes: &[u8], size: usize) -> Vec<u8> {
    let quarter = bytes.len() / size / 4;
    let mut crcs = vec![0; 16 * quarter];
    for first in 0..quarter {
        let chunks = [0, 1, 2, 3].map(|part| part * quarter + first);
        let [a, b, c, d] =
            chunks.map(|chunk| bytes[chunk * size..][..size].as_chunks::<8>().0.iter());
        let mut sums = [u64::from(u32::MAX); 4];
        for (((a, b), c), d) in a.zip(b).zip(c).zip(d) {
            for (sum, word) in sums.iter_mut().zip([a, b, c, d]) {
                let word = u64::from_le_bytes(*word);
                *sum = std::arch::x86_64::_mm_crc32_u64(*sum, word);
            }
        }
        for (chunk, sum) in chunks.into_iter().zip(sums) {
            crcs[4 * chunk..][..4].copy_from_slice(&(!(sum as u32)).to_be_bytes());
        }
    }
    crcs
}

pub fn bytes_of(buffer: &PyBuffer<u8>) -> PyResult<&[u8]> {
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
