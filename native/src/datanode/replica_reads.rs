//! The system calls of a read, in groups that each release the GIL once.
//! Twins: `datanode.disk.replica_files` and `datanode.transfer.sender`.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::{AsRawFd, IntoRawFd, RawFd};
use std::path::{Path, PathBuf};

use pyo3::prelude::*;

use crate::datanode::read_packets::{Fields, Files, ReadPackets};
use crate::datanode::turnstile;
use crate::system_calls::{read_ahead, read_at, send_file, send_more, send_now, set_cork};

/// The number of packets whose checksums are read with one call.
const BATCH_PACKETS: usize = 16;

/// Opens a block file of at least the first size, and a meta file that has exactly the second size
/// and starts with `header`. The caller owns the descriptors.
#[pyfunction]
pub fn open_replica(
    py: Python,
    paths: (PathBuf, PathBuf),
    sizes: (u64, u64),
    header: &[u8],
) -> Option<(RawFd, RawFd)> {
    let [data, meta] = py.detach(|| open_files((&paths.0, &paths.1), sizes, header))?;
    Some((data.into_raw_fd(), meta.into_raw_fd()))
}

/// Does the work of `open_replica`.
pub fn open_files(paths: (&Path, &Path), sizes: (u64, u64), header: &[u8]) -> Option<[File; 2]> {
    let (data, meta) = (File::open(paths.0).ok()?, File::open(paths.1).ok()?);
    if data.metadata().ok()?.len() < sizes.0 || meta.metadata().ok()?.len() != sizes.1 {
        return None;
    }
    let mut found = vec![];
    read_at(meta.as_raw_fd(), 0, header.len(), &mut found)?;
    (found == header).then_some([data, meta])
}

/// Closes the descriptors of `open_replica`. Nothing was written, so there is no error to report.
#[pyfunction]
pub fn close_replica(py: Python, data: RawFd, meta: RawFd) {
    // SAFETY: the caller gives up both descriptors.
    py.detach(|| unsafe {
        libc::close(data);
        libc::close(meta);
    });
}

/// Sends the packets from `first` to `stop`, until a file can't be read. Returns the first packet
/// that was not begun, and the bytes of data that the one before lacks. An error is the socket's.
#[pyfunction]
pub fn send_packets(
    py: Python,
    socket: RawFd,
    files: Files,
    packets: Fields,
    first: usize,
    stop: usize,
) -> io::Result<(usize, usize)> {
    turnstile::detach(py, || {
        // The cork lets packets share segments. Copying several of them into one call would take
        // more than twice the processor time.
        set_cork(socket, true);
        let sent = send_each(socket, files, &packets.into(), first..stop);
        set_cork(socket, false);
        sent
    })
}

fn send_each(
    socket: RawFd,
    (file, meta): Files,
    packets: &ReadPackets,
    seqnos: Range<usize>,
) -> io::Result<(usize, usize)> {
    let (mut head, mut crcs) = (vec![], vec![]);
    for first in seqnos.clone().step_by(BATCH_PACKETS) {
        let batch = first..seqnos.end.min(first + BATCH_PACKETS);
        crcs.clear();
        if packets.read_crcs(meta, packets.data(batch.clone()), &mut crcs).is_none() {
            return Ok((first, 0));
        }
        let mut shares = crcs.chunks(packets.crcs_bytes(packets.packet_bytes).max(1));
        for seqno in batch {
            read_ahead(file, packets.ahead_of(seqno));
            head.clear();
            let mut left = packets.write_header(seqno, &mut head);
            head.extend_from_slice(shares.next().unwrap_or_default());
            send_more(socket, &head)?;
            while !left.is_empty() {
                match send_file(socket, file, left.start, left.len()) {
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Err(error),
                    Ok(0) | Err(_) => return Ok((seqno + 1, left.len())),
                    Ok(sent) => left.start += sent,
                }
            }
        }
    }
    Ok((seqnos.end, 0))
}

/// Sends `reply` and all packets with one call, and returns the bytes that the socket did not
/// accept at once. Sends nothing and returns `None` if a file can't be read.
#[pyfunction]
pub fn send_at_once(
    py: Python,
    socket: RawFd,
    files: Files,
    packets: Fields,
    reply: &[u8],
) -> Option<Vec<u8>> {
    py.detach(|| {
        let mut all = reply.to_vec();
        ReadPackets::from(packets).write_all(files, &mut all)?;
        Some(send_now(socket, &all).to_vec())
    })
}
