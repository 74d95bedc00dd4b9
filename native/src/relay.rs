//! Passes the small packets of a write pipeline, and their acknowledgements, without the GIL.
//! Twin: `BlockReceiver` in `datanode.transfer.receiver`.
//!
//! A run stops before the first thing that is not ordinary, and leaves it in its receive buffer or
//! its socket. Python then repeats a system call that has failed, and handles the error.

use std::collections::VecDeque;
use std::num::NonZeroUsize;
use std::os::fd::RawFd;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use prost::Message;
use pyo3::buffer::PyBuffer;
use pyo3::exceptions::PyBufferError;
use pyo3::prelude::*;

use crate::input::Input;
use crate::output::Output;
use crate::packets::crc_of;
use crate::system_calls::{readable, receive, send_now, write_at};

const CRC_BYTES: usize = 4;
const META_HEADER_BYTES: usize = 7;
/// The size of a packet header that does not ask for a sync.
const HEADER_BYTES: usize = 25;
const LENGTHS_BYTES: usize = 6;

/// The replica's length on disk, its acknowledged length, and the checksum of an incomplete chunk.
type Lengths = (usize, usize, Vec<u8>);
/// A socket, its receive buffer, and the start and end of the unused bytes.
pub type Connection = (RawFd, PyBuffer<u8>, usize, usize);
/// The sequence number of a packet, and the offset in the block after it.
type Written = (i64, usize);

/// `datanode.transfer.native_relay.Rules`.
#[derive(FromPyObject)]
pub struct Rules {
    data: RawFd,
    meta: RawFd,
    kind: u8,
    chunk_bytes: NonZeroUsize,
    packet_bytes_max: usize,
    offset_min: usize,
    end_limit: usize,
    run_ms: u64,
}

/// The fields of `datanode.transfer.native_relay.Outcome`.
#[derive(Default, IntoPyObject)]
pub struct Outcome {
    upstream: (usize, usize),
    mirror: (usize, usize),
    waiting: Vec<Written>,
    seqno: Option<i64>,
    has_received: bool,
    has_acknowledged: bool,
    unsent_packets: Vec<u8>,
    unsent_acks: Vec<u8>,
}

/// One run. Other threads may ask for its lengths at any time.
#[pyclass(frozen)]
pub struct Relay(Mutex<Lengths>);

#[pymethods]
impl Relay {
    #[new]
    fn new(lengths: Lengths) -> Self {
        Self(Mutex::new(lengths))
    }

    fn lengths(&self) -> Lengths {
        self.0.lock().unwrap().clone()
    }

    fn run(
        &self,
        py: Python,
        rules: Rules,
        mut upstream: Connection,
        mut mirror: Option<Connection>,
        waiting: Vec<Written>,
    ) -> PyResult<Outcome> {
        let mut hop = Hop {
            crc: crc_of(rules.kind)?,
            rules,
            lengths: &self.0,
            upstream: Stream::of(&mut upstream)?,
            mirror: mirror.as_mut().map(Stream::of).transpose()?,
            waiting: waiting.into(),
            outcome: Outcome::default(),
        };
        py.detach(|| hop.run());
        Ok(Outcome {
            upstream: (hop.upstream.start, hop.upstream.end),
            mirror: hop.mirror.map_or((0, 0), |mirror| (mirror.start, mirror.end)),
            waiting: hop.waiting.into(),
            ..hop.outcome
        })
    }
}

pub struct Stream<'a> {
    pub socket: RawFd,
    buffer: &'a mut [u8],
    pub start: usize,
    pub end: usize,
}

impl<'a> Stream<'a> {
    pub fn of((socket, buffer, start, end): &'a mut Connection) -> PyResult<Self> {
        let size = buffer.len_bytes();
        if buffer.readonly() || !buffer.is_c_contiguous() || start > end || *end > size {
            return Err(PyBufferError::new_err("the receive buffer is not usable"));
        }
        // SAFETY: the memory is contiguous and writable, and can't move or be freed while `buffer`
        // exists. Only the calling thread uses the buffer of its connection.
        let buffer = unsafe { std::slice::from_raw_parts_mut(buffer.buf_ptr().cast(), size) };
        Ok(Self { socket: *socket, buffer, start: *start, end: *end })
    }

    pub fn unused(&self) -> &[u8] {
        &self.buffer[self.start..self.end]
    }

    pub fn fill(&mut self) -> Option<()> {
        if self.start == self.end {
            (self.start, self.end) = (0, 0);
        }
        self.end += receive(self.socket, &mut self.buffer[self.end..])?;
        Some(())
    }
}

#[derive(Message)]
struct PipelineAck {
    #[prost(sint64, optional, tag = 1)]
    seqno: Option<i64>,
    #[prost(int32, repeated, tag = 2)]
    reply: Vec<i32>,
    #[prost(uint32, repeated, tag = 4)]
    flag: Vec<u32>,
}

/// The methods return `None` to end the run.
struct Hop<'a> {
    rules: Rules,
    crc: fn(&[u8]) -> u32,
    lengths: &'a Mutex<Lengths>,
    upstream: Stream<'a>,
    mirror: Option<Stream<'a>>,
    waiting: VecDeque<Written>,
    outcome: Outcome,
}

impl Hop<'_> {
    fn run(&mut self) -> Option<()> {
        let end = Instant::now() + Duration::from_millis(self.rules.run_ms);
        let sockets = [self.upstream.socket, self.mirror.as_ref().map_or(-1, |next| next.socket)];
        loop {
            let [has_packets, has_acks] =
                readable(sockets, end.checked_duration_since(Instant::now())?)?;
            if has_acks {
                self.pass_acks()?;
            }
            if has_packets {
                self.pass_packets()?;
            }
        }
    }

    fn pass_packets(&mut self) -> Option<()> {
        self.upstream.fill()?;
        self.outcome.has_received = true;
        let first = self.upstream.start;
        let result = self.write_packets();
        if let Some(mirror) = &self.mirror {
            let written = &self.upstream.buffer[first..self.upstream.start];
            self.outcome.unsent_packets = send_now(mirror.socket, written).to_vec();
        } else {
            while !self.waiting.is_empty() {
                self.acknowledge(1);
            }
        }
        self.send_acks().and(result).filter(|()| self.outcome.unsent_packets.is_empty())
    }

    fn write_packets(&mut self) -> Option<()> {
        while self.upstream.unused().len() >= LENGTHS_BYTES {
            let mut input = Input(self.upstream.unused());
            let (packet_bytes, header_bytes) = (input.u32()? as usize, input.u16()? as usize);
            if packet_bytes > self.rules.packet_bytes_max || header_bytes != HEADER_BYTES {
                return None;
            }
            // The packet's length counts its own four bytes, but not the header.
            let size = HEADER_BYTES + packet_bytes.checked_sub(4)?;
            let Some(packet) = input.take(size) else { break };
            let written = self.write(Input(packet))?;
            self.waiting.push_back(written);
            self.outcome.seqno = Some(written.0);
            self.upstream.start += LENGTHS_BYTES + size;
        }
        Some(())
    }

    /// Writes a packet that starts at a chunk, extends the replica, and is not the last one.
    fn write(&self, mut packet: Input) -> Option<Written> {
        let (rules, chunk_bytes) = (&self.rules, self.rules.chunk_bytes.get());
        packet.expect(&[0x09])?;
        let offset = usize::try_from(packet.i64()?.swap_bytes()).ok()?;
        packet.expect(&[0x11])?;
        let seqno = packet.i64()?.swap_bytes();
        packet.expect(&[0x18, 0, 0x25])?;
        let data_bytes = packet.u32()?.swap_bytes() as usize;
        let crcs = packet.take(data_bytes.div_ceil(chunk_bytes) * CRC_BYTES)?;
        let (data, end) = (packet.0, offset + data_bytes);
        let on_disk = self.lengths.lock().unwrap().0;
        let is_ordinary = seqno >= 0
            && data.len() == data_bytes
            && offset % chunk_bytes == 0
            && (rules.offset_min..=on_disk).contains(&offset)
            && (on_disk + 1..rules.end_limit).contains(&end);
        let mut chunks = data.chunks(chunk_bytes).zip(crcs.chunks(CRC_BYTES));
        let is_tail = self.mirror.is_none();
        if !is_ordinary || is_tail && chunks.any(|(one, crc)| (self.crc)(one).to_be_bytes() != crc)
        {
            return None;
        }
        write_at(rules.data, data, offset)?;
        write_at(rules.meta, crcs, META_HEADER_BYTES + offset / chunk_bytes * CRC_BYTES)?;
        let last_crc = if end % chunk_bytes == 0 { &[] } else { &crcs[crcs.len() - CRC_BYTES..] };
        let mut lengths = self.lengths.lock().unwrap();
        lengths.0 = end;
        last_crc.clone_into(&mut lengths.2);
        Some((seqno, end))
    }

    fn pass_acks(&mut self) -> Option<()> {
        self.mirror.as_mut()?.fill()?;
        let result = self.take_acks();
        self.send_acks().and(result)
    }

    /// Takes the acknowledgements that report success, without signals, for the expected packets.
    fn take_acks(&mut self) -> Option<()> {
        while let Some(mirror) = self.mirror.as_mut().filter(|next| next.start < next.end) {
            let mut input = Input(mirror.unused());
            let ack = PipelineAck::decode(input.delimited()?).ok()?;
            let is_ordinary = ack.seqno? == self.waiting.front()?.0
                && ack.reply.iter().all(|&status| status == 0)
                && ack.flag.iter().all(|&flag| flag == 0);
            if !is_ordinary {
                return None;
            }
            mirror.start = mirror.end - input.0.len();
            self.acknowledge(1 + ack.reply.len());
        }
        Some(())
    }

    /// Makes the oldest packet visible to readers, and encodes its success on `nodes` nodes.
    fn acknowledge(&mut self, nodes: usize) {
        let Some((seqno, end)) = self.waiting.pop_front() else { return };
        let mut lengths = self.lengths.lock().unwrap();
        lengths.1 = lengths.1.max(end);
        self.outcome.has_acknowledged = true;
        self.outcome.unsent_acks.delimited(|ack| {
            ack.number(1, seqno << 1 ^ seqno >> 63);
            (0..nodes).for_each(|_| ack.number(2, 0));
            ack.message(4, |flags| flags.resize(flags.len() + nodes, 0));
        });
    }

    fn send_acks(&mut self) -> Option<()> {
        let acks = &mut self.outcome.unsent_acks;
        let sent = acks.len() - send_now(self.upstream.socket, acks).len();
        acks.drain(..sent);
        acks.is_empty().then_some(())
    }
}
