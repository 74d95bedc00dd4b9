//! The packets of a read. Twin: `datanode.transfer.read_packets`.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::os::fd::RawFd;

use pyo3::prelude::*;

use crate::system_calls::read_at;

const HEADER_BYTES: usize = 31;
const META_HEADER_BYTES: usize = 7;

/// The descriptors of a block file and its meta file.
pub type Files = (RawFd, RawFd);

/// The fields of `ReadPackets`, in their order.
#[derive(FromPyObject)]
pub struct Fields(usize, usize, NonZeroUsize, NonZeroUsize, usize, usize);

pub struct ReadPackets {
    pub start: usize,
    pub end: usize,
    pub packet_bytes: usize,
    pub chunk_bytes: usize,
    pub crc_bytes: usize,
    pub readahead_bytes: usize,
}

impl From<Fields> for ReadPackets {
    fn from(Fields(start, end, packet, chunk, crc_bytes, readahead_bytes): Fields) -> Self {
        let (packet_bytes, chunk_bytes) = (packet.get(), chunk.get());
        Self { start, end, packet_bytes, chunk_bytes, crc_bytes, readahead_bytes }
    }
}

impl ReadPackets {
    /// Returns the offsets of the data of these packets.
    pub fn data(&self, seqnos: Range<usize>) -> Range<usize> {
        let offset = |seqno| self.end.min(self.start + seqno * self.packet_bytes);
        offset(seqnos.start)..offset(seqnos.end)
    }

    pub fn crcs_bytes(&self, data_bytes: usize) -> usize {
        data_bytes.div_ceil(self.chunk_bytes) * self.crc_bytes
    }

    /// Returns the data that the disk is asked for before this packet is sent.
    pub fn ahead_of(&self, seqno: usize) -> Range<usize> {
        let half = self.readahead_bytes.div_ceil(2 * self.packet_bytes);
        if half == 0 || !seqno.is_multiple_of(half) {
            return 0..0;
        }
        self.data(if seqno == 0 { 0 } else { seqno + half }..seqno + 2 * half)
    }

    /// Appends the checksums of `data` to `out`.
    pub fn read_crcs(&self, meta: RawFd, data: Range<usize>, out: &mut Vec<u8>) -> Option<()> {
        match self.crcs_bytes(data.len()) {
            0 => Some(()),
            count => read_at(meta, META_HEADER_BYTES + self.crcs_bytes(data.start), count, out),
        }
    }

    /// Appends a packet's header to `out`, and returns the offsets of its data.
    pub fn write_header(&self, seqno: usize, out: &mut Vec<u8>) -> Range<usize> {
        let data = self.data(seqno..seqno + 1);
        out.extend(((4 + self.crcs_bytes(data.len()) + data.len()) as u32).to_be_bytes());
        out.extend([0, HEADER_BYTES as u8 - 6, 0x09]);
        out.extend((data.start as u64).to_le_bytes());
        out.push(0x11);
        out.extend((seqno as u64).to_le_bytes());
        out.extend([0x18, data.is_empty().into(), 0x25]);
        out.extend((data.len() as u32).to_le_bytes());
        data
    }

    /// Appends all packets to `out`, including the empty last one.
    pub fn write_all(&self, (file, meta): Files, out: &mut Vec<u8>) -> Option<()> {
        let length = self.end.checked_sub(self.start)?;
        let total = length.div_ceil(self.packet_bytes);
        out.reserve((total + 1) * HEADER_BYTES + self.crcs_bytes(length) + length);
        for seqno in 0..total {
            let data = self.write_header(seqno, out);
            self.read_crcs(meta, data.clone(), out)?;
            read_at(file, data.start, data.len(), out)?;
        }
        self.write_header(total, out);
        Some(())
    }
}
