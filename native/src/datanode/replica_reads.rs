//! The system calls of a read, in groups that each release the GIL once.
//! Twins: `datanode.disk.replica_files` and `datanode.transfer.sender`.

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, IntoRawFd, RawFd};
use std::path::{Path, PathBuf};

use pyo3::prelude::*;

use crate::system_calls::{read_at, send_file, send_more, send_now};

/// A file, an offset and a number of bytes.
type Range = (RawFd, usize, usize);

/// Opens a block file and its meta file if the latter starts with `header`, and both have at least
/// the given sizes. The caller owns the descriptors.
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
    let open = |path, size| {
        File::open(path).ok().filter(|file| file.metadata().is_ok_and(|found| found.len() >= size))
    };
    let (data, meta) = (open(paths.0, sizes.0)?, open(paths.1, sizes.1)?);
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

/// Sends packets, each a header with the ranges of its checksums and its data, until a file can't
/// be read. Returns the number of packets begun, and the bytes of data that the last one lacks.
/// An error is always the socket's.
#[pyfunction]
pub fn send_packets(
    py: Python,
    socket: RawFd,
    packets: Vec<(Vec<u8>, Range, Range)>,
) -> io::Result<(usize, usize)> {
    py.detach(|| {
        let mut begun = 0;
        for (mut head, crcs, (file, offset, count)) in packets {
            if read_at(crcs.0, crcs.1, crcs.2, &mut head).is_none() {
                break;
            }
            send_more(socket, &head)?;
            begun += 1;
            let mut left = count;
            while left > 0 {
                match send_file(socket, file, offset + count - left, left) {
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Err(error),
                    Ok(0) | Err(_) => return Ok((begun, left)),
                    Ok(sent) => left -= sent,
                }
            }
        }
        Ok((begun, 0))
    })
}

/// Sends `head`, two ranges of files and `tail` with one call, and returns the bytes that the
/// socket did not accept at once. Sends nothing and returns `None` if a range can't be read.
#[pyfunction]
pub fn send_ranges(
    py: Python,
    socket: RawFd,
    head: &[u8],
    ranges: [Range; 2],
    tail: &[u8],
) -> Option<Vec<u8>> {
    py.detach(|| {
        let mut all = Vec::with_capacity(head.len() + ranges[0].2 + ranges[1].2 + tail.len());
        all.extend_from_slice(head);
        for (file, offset, count) in ranges.into_iter().filter(|range| range.2 > 0) {
            read_at(file, offset, count, &mut all)?;
        }
        all.extend_from_slice(tail);
        Some(send_now(socket, &all).to_vec())
    })
}
