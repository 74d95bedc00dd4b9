//! Verifies and joins the packets that a reader has received. Twin: `_data_of` in
//! `transfer.replica_reads`, which also gets each packet that is unusual or damaged.

use std::num::NonZeroUsize;

use pyo3::buffer::PyBuffer;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::packets::{Checksum, bytes_of};

/// The size from which the GIL is released while the checksums are verified.
const DETACHED_BYTES_MIN: usize = 512 << 10;

struct Packet<'a> {
    offset: usize,
    crcs: &'a [u8],
    data: &'a [u8],
}

/// Splits off a whole packet that has the usual header and is not the last one.
fn split_packet(bytes: &[u8]) -> Option<(Packet<'_>, &[u8])> {
    let (&[a, b, c, d, e, f], rest) = bytes.split_first_chunk()?;
    let (header, rest) = rest.split_at_checked(u16::from_be_bytes([e, f]).into())?;
    let body_bytes = (u32::from_be_bytes([a, b, c, d]) as usize).checked_sub(4)?;
    let (body, rest) = rest.split_at_checked(body_bytes)?;
    if header.len() != 25 || [0, 9, 18, 19, 20].map(|at| header[at]) != [9, 0x11, 0x18, 0, 0x25] {
        return None;
    }
    let offset = i64::from_le_bytes(*header[1..].first_chunk()?).try_into().ok()?;
    let data_bytes = u32::from_le_bytes(*header.last_chunk()?) as usize;
    let (crcs, data) = body.split_at(body_bytes.checked_sub(data_bytes)?);
    Some((Packet { offset, crcs, data }, rest))
}

/// Returns the size of the sound packets at the start of `received`, and their data between the
/// block's offsets `offset` and `end`.
#[pyfunction]
pub fn verified_data(
    py: Python<'_>,
    kind: u8,
    chunk_bytes: NonZeroUsize,
    received: PyBuffer<u8>,
    mut offset: usize,
    end: usize,
) -> PyResult<(usize, Bound<'_, PyBytes>)> {
    let checksum = Checksum::new(kind, chunk_bytes)?;
    let bytes = bytes_of(&received)?;
    let (mut unused, mut parts) = (bytes, Vec::new());
    let mut verify = || -> Option<()> {
        loop {
            let (packet, rest) = split_packet(unused)?;
            let stop = packet.data.len().min(end.checked_sub(packet.offset)?);
            let part = packet.data.get(offset.checked_sub(packet.offset)?..stop)?;
            if checksum.crcs(packet.data) != packet.crcs {
                return None;
            }
            parts.push(part);
            offset += part.len();
            unused = rest;
        }
    };
    let _ = if bytes.len() < DETACHED_BYTES_MIN { verify() } else { py.detach(verify) };
    let data = PyBytes::new_with(py, parts.iter().map(|part| part.len()).sum(), |target| {
        let mut at = 0;
        for part in parts {
            target[at..][..part.len()].copy_from_slice(part);
            at += part.len();
        }
        Ok(())
    })?;
    Ok((bytes.len() - unused.len(), data))
}
