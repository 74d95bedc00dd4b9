//! Writes packets to the files of a replica, and syncs them.
//! Twins: `PacketWriter` in `datanode.writes`, and `ReplicaFiles` in `datanode.disk`.

use std::io::{self, IoSlice};
use std::num::NonZeroUsize;
use std::os::fd::RawFd;
use std::sync::Mutex;

use pyo3::prelude::*;

use crate::input::Input;
use crate::system_calls::{drop_pages, start_writeback, sync_file, write_at};

const CRC_BYTES: usize = 4;
const META_HEADER_BYTES: usize = 7;
pub const LENGTHS_BYTES: usize = 6;
const HEADER_BYTES: usize = 25;
/// The field at the end of a header that asks for a sync.
const SYNC_FIELD: [u8; 2] = [0x28, 1];
/// The number of packets in one write, which is below the system's IOV_MAX.
const PACKETS_PER_WRITE: usize = 512;

/// The replica's length on disk, its acknowledged length, and the checksum of an incomplete chunk.
pub type Lengths = (usize, usize, Vec<u8>);

/// A packet in the receive buffer.
pub struct Packet<'a> {
    pub seqno: i64,
    pub offset: usize,
    pub is_last: bool,
    pub syncs: bool,
    pub crcs: &'a [u8],
    pub data: &'a [u8],
    pub size: usize,
}

impl<'a> Packet<'a> {
    /// Returns whether a header of this size has the field for a sync, or `None` if it is unusual.
    pub fn has_sync_field(header_bytes: usize) -> Option<bool> {
        let extra = header_bytes.checked_sub(HEADER_BYTES)?;
        (extra == 0 || extra == SYNC_FIELD.len()).then_some(extra > 0)
    }

    /// Parses what follows the lengths of a packet.
    pub fn parse(mut input: Input<'a>, syncs: bool, chunk_bytes: usize) -> Option<Self> {
        let size = LENGTHS_BYTES + input.0.len();
        input.expect(&[0x09])?;
        let offset = usize::try_from(input.i64()?.swap_bytes()).ok()?;
        input.expect(&[0x11])?;
        let seqno = input.i64()?.swap_bytes();
        input.expect(&[0x18])?;
        let is_last = input.u8().filter(|&flag| flag <= 1)? == 1;
        input.expect(&[0x25])?;
        let data_bytes = input.u32()?.swap_bytes() as usize;
        if syncs {
            input.expect(&SYNC_FIELD)?;
        }
        let crcs = input.take(data_bytes.div_ceil(chunk_bytes) * CRC_BYTES)?;
        let packet = Self { seqno, offset, is_last, syncs, crcs, data: input.0, size };
        (packet.data.len() == data_bytes).then_some(packet)
    }

    pub fn end(&self) -> usize {
        self.offset + self.data.len()
    }
}

/// The files of a replica, from the fields of `datanode.writes.native_relay.Rules`.
#[derive(FromPyObject)]
pub struct Files {
    data: RawFd,
    meta: RawFd,
    chunk_bytes: NonZeroUsize,
    offset_min: usize,
    writeback_bytes: NonZeroUsize,
    starts_writeback: bool,
    drops_pages: bool,
}

/// The writer of one run. It must not be used after an error.
pub struct PacketWriter<'a> {
    files: Files,
    lengths: &'a Mutex<Lengths>,
    /// Whether the running `write` has synced the block file since its latest change.
    is_data_durable: bool,
    /// The replica's length at the latest sync of both files.
    pub synced_bytes: Option<usize>,
    pub has_failed_sync: bool,
}

impl<'a> PacketWriter<'a> {
    pub fn new(files: Files, lengths: &'a Mutex<Lengths>) -> Self {
        Self { files, lengths, is_data_durable: false, synced_bytes: None, has_failed_sync: false }
    }

    pub fn needs_sync(&self, packet: &Packet) -> bool {
        packet.syncs || self.is_kept(packet.offset)
    }

    /// Returns whether the byte at this offset must survive a power failure.
    fn is_kept(&self, offset: usize) -> bool {
        offset < self.synced_bytes.unwrap_or(self.files.offset_min)
    }

    /// Writes all packets, and then makes them durable if any of them asks for that.
    pub fn write(&mut self, packets: &[Packet]) -> io::Result<()> {
        self.is_data_durable = false;
        let adjacent = packets.chunk_by(|one, next| {
            one.end() == next.offset && !one.data.is_empty() && !next.data.is_empty()
        });
        for batch in adjacent.flat_map(|all| all.chunks(PACKETS_PER_WRITE)) {
            if !batch[0].data.is_empty() {
                self.write_adjacent(batch)?;
            }
        }
        if packets.iter().any(|packet| packet.syncs) {
            if !self.is_data_durable {
                start_writeback(self.files.meta, 0); // The disk works on both files at once.
                self.sync(self.files.data)?;
            }
            self.sync(self.files.meta)?;
            self.synced_bytes = Some(self.lengths.lock().unwrap().0);
        }
        Ok(())
    }

    fn write_adjacent(&mut self, packets: &[Packet]) -> io::Result<()> {
        let (offset, last) = (packets[0].offset, &packets[packets.len() - 1]);
        let (mut data, mut crcs): (Vec<_>, Vec<_>) =
            packets.iter().map(|one| (IoSlice::new(one.data), IoSlice::new(one.crcs))).unzip();
        self.is_data_durable = false;
        write_at(self.files.data, &mut data, offset)?;
        if self.is_kept(offset) {
            // If the new checksum of this chunk reached the disk before its data, synced bytes
            // would fail verification after a power failure.
            self.sync(self.files.data)?;
            self.is_data_durable = true;
        }
        let files = &self.files;
        let crcs_offset = META_HEADER_BYTES + offset / files.chunk_bytes * CRC_BYTES;
        write_at(files.meta, &mut crcs, crcs_offset)?;
        let step_end = last.end() - last.end() % files.writeback_bytes;
        if step_end > offset && files.starts_writeback {
            start_writeback(files.data, step_end);
        }
        if step_end > offset && files.drops_pages {
            drop_pages(files.data, step_end);
        }
        let mut lengths = self.lengths.lock().unwrap();
        lengths.0 = last.end();
        last.crcs[last.data.len() / files.chunk_bytes * CRC_BYTES..].clone_into(&mut lengths.2);
        Ok(())
    }

    fn sync(&mut self, file: RawFd) -> io::Result<()> {
        sync_file(file).inspect_err(|_| self.has_failed_sync = true)
    }
}
