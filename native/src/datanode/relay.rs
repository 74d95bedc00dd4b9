//! Passes the packets of a write pipeline, and their acknowledgements, without the GIL.
//! Twin: `BlockReceiver` in `datanode.writes.receiver`.
//!
//! A run stops before the first thing that is not ordinary, and leaves it in its receive buffer or
//! its socket. Python then repeats a socket's call that has failed, and handles the error. An error
//! of the disk is returned instead, because a failed sync must never be repeated (R6).

use std::collections::VecDeque;
use std::num::NonZeroUsize;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use libc::{POLLIN, POLLOUT};
use prost::Message;
use pyo3::prelude::*;

use crate::datanode::gathering::Gathering;
use crate::datanode::packet_writer::{LENGTHS_BYTES, Lengths, Packet, PacketWriter};
use crate::datanode::pipeline_reply::Reply;
use crate::datanode::stream::{Connection, Stream};
use crate::datanode::turnstile;
use crate::input::Input;
use crate::output::Output;
use crate::packets::Checksum;
use crate::system_calls::{monotonic_s, poll, send_now};

/// The sequence number of a packet, and the offset in the block after it.
type Written = (i64, usize);

/// The fields of `datanode.writes.native_relay.Rules` that concern the pipeline.
#[derive(FromPyObject)]
pub struct Rules {
    kind: u8,
    chunk_bytes: NonZeroUsize,
    packet_bytes_max: usize,
    may_sync: bool,
    run_ms: u64,
    is_first: bool,
    ends_early: bool,
    has_last: bool,
}

/// The fields of `datanode.writes.native_relay.Outcome`.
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
    has_last: bool,
    last_ack: Vec<u8>,
    received_s: f64,
    synced_bytes: Option<usize>,
    errno: i32,
    has_failed_sync: bool,
}

/// The times since which the neighbours have waited. Twin: `PacketResponder`.
#[derive(Default)]
struct Waits {
    for_mirror_s: Option<f64>,
    of_upstream_s: Option<f64>,
}

/// One run. Other threads may call all methods but `run` at any time.
#[pyclass(frozen)]
pub struct Relay {
    lengths: Mutex<Lengths>,
    waits: Mutex<Waits>,
    reply: Reply,
}

#[pymethods]
impl Relay {
    #[new]
    #[pyo3(signature = (lengths, waiting_since_s = None, unanswered_since_s = None))]
    fn new(
        lengths: Lengths,
        waiting_since_s: Option<f64>,
        unanswered_since_s: Option<f64>,
    ) -> Self {
        let waits = Waits { for_mirror_s: waiting_since_s, of_upstream_s: unanswered_since_s };
        Self { lengths: lengths.into(), waits: waits.into(), reply: Reply::default() }
    }

    fn lengths(&self) -> Lengths {
        self.lengths.lock().unwrap().clone()
    }

    fn waiting_since_s(&self) -> Option<f64> {
        self.waits.lock().unwrap().for_mirror_s
    }

    fn unanswered_since_s(&self) -> Option<f64> {
        self.waits.lock().unwrap().of_upstream_s
    }

    fn withhold_reply(&self) -> bool {
        self.reply.withhold()
    }

    fn run(
        &self,
        py: Python,
        rules: &Bound<PyAny>,
        mut upstream: Connection,
        mut mirror: Option<Connection>,
        waiting: Vec<Written>,
    ) -> PyResult<Outcome> {
        let writer = PacketWriter::new(rules.extract()?, &self.lengths);
        let rules: Rules = rules.extract()?;
        let mut hop = Hop {
            writer,
            checksum: Checksum::new(rules.kind, rules.chunk_bytes)?,
            gathering: Gathering::new(upstream.0, upstream.1.len_bytes()),
            unsent_bytes: 0,
            outcome: Outcome { has_last: rules.has_last, ..Outcome::default() },
            rules,
            lengths: &self.lengths,
            waits: &self.waits,
            upstream: Stream::of(&mut upstream)?,
            mirror: mirror.as_mut().map(Stream::of).transpose()?,
            waiting: waiting.into(),
        };
        turnstile::detach(py, || hop.run(&self.reply));
        Ok(Outcome {
            unsent_packets: hop.unsent().to_vec(),
            upstream: (hop.upstream.start, hop.upstream.end),
            mirror: hop.mirror.map_or((0, 0), |mirror| (mirror.start, mirror.end)),
            waiting: hop.waiting.into(),
            synced_bytes: hop.writer.synced_bytes,
            has_failed_sync: hop.writer.has_failed_sync,
            ..hop.outcome
        })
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
    checksum: Checksum,
    writer: PacketWriter<'a>,
    gathering: Gathering,
    /// The number of bytes before `upstream.start` that the next node has not accepted yet.
    unsent_bytes: usize,
    lengths: &'a Mutex<Lengths>,
    waits: &'a Mutex<Waits>,
    upstream: Stream<'a>,
    mirror: Option<Stream<'a>>,
    waiting: VecDeque<Written>,
    outcome: Outcome,
}

impl Hop<'_> {
    fn run(&mut self, reply: &Reply) -> Option<()> {
        let limit = Duration::from_millis(self.rules.run_ms);
        let end = Instant::now() + limit;
        if self.rules.is_first {
            self.outcome.unsent_acks =
                reply.pass(self.upstream.socket, self.mirror.as_mut(), limit)?;
            self.outcome.received_s = monotonic_s();
            *self.waits.lock().unwrap() = Waits::default();
            self.send_acks()?;
        }
        let mirror = self.mirror.as_ref().map_or(-1, |next| next.socket);
        while self.outcome.last_ack.is_empty() && !self.ends_early() {
            let left = end.checked_duration_since(Instant::now())?;
            let [from_upstream, from_mirror] = if self.unsent_bytes > 0 {
                poll([(-1, 0), (mirror, POLLIN | POLLOUT)], left)?
            } else if self.outcome.has_last {
                // After its last packet a client may close its side and still read acknowledgements.
                poll([(-1, 0), (mirror, POLLIN)], left)?
            } else {
                poll(
                    [(self.upstream.socket, POLLIN), (mirror, POLLIN)],
                    self.gathering.limit(left),
                )?
            };
            if from_mirror & !POLLOUT != 0 {
                self.pass_acks()?;
            }
            if from_mirror & POLLOUT != 0 {
                self.unsent_bytes = send_now(mirror, self.unsent()).len();
            }
            if from_upstream != 0 {
                self.pass_packets()?;
            } else if from_mirror == 0 {
                self.gathering.note_pause();
            }
        }
        None
    }

    /// Returns whether Python should sync the replica now, while the later nodes sync theirs.
    fn ends_early(&self) -> bool {
        let awaits_only_end = self.outcome.has_last && self.waiting.len() == 1;
        self.rules.ends_early && awaits_only_end && self.unsent_bytes == 0
    }

    fn unsent(&self) -> &[u8] {
        &self.upstream.buffer[self.upstream.start - self.unsent_bytes..self.upstream.start]
    }

    fn pass_packets(&mut self) -> Option<()> {
        self.upstream.compact();
        self.upstream.fill()?;
        self.outcome.has_received = true;
        let result = self.write_packets();
        self.outcome.received_s = monotonic_s();
        while self.mirror.is_none() && !self.waiting.is_empty() {
            self.acknowledge(1);
        }
        self.send_acks().and(result)
    }

    /// Writes and forwards the complete packets. They can be acknowledged only after their sync.
    fn write_packets(&mut self) -> Option<()> {
        let received = &self.upstream.buffer[self.upstream.start..self.upstream.end];
        let mut packets = Vec::new();
        let result = self.take_packets(Input(received), &mut packets);
        let Some(first) = packets.first() else { return result };
        self.waits.lock().unwrap().of_upstream_s.get_or_insert_with(monotonic_s);
        let mut unsent = &received[..packets.iter().map(|packet| packet.size).sum()];
        self.upstream.start += unsent.len();
        let needs_sync = packets.iter().any(|packet| self.writer.needs_sync(packet));
        if let Some(mirror) = self.mirror.as_ref().filter(|_| needs_sync) {
            unsent = send_now(mirror.socket, unsent); // All nodes then sync at the same time.
        }
        let written = self.writer.write(&packets);
        if let Some(mirror) = &self.mirror {
            self.waits.lock().unwrap().for_mirror_s.get_or_insert_with(monotonic_s);
            self.unsent_bytes = send_now(mirror.socket, unsent).len();
        }
        if let Err(error) = written {
            self.outcome.errno = error.raw_os_error().unwrap_or(libc::EIO);
            self.outcome.seqno = Some(first.seqno);
            return None;
        }
        for packet in &packets {
            self.waiting.push_back((packet.seqno, packet.end()));
            self.outcome.seqno = Some(packet.seqno);
            self.outcome.has_last |= packet.is_last;
            self.gathering.note_packet(packet.data.len(), packet.syncs);
        }
        result
    }

    /// Collects complete packets for as long as each starts at a chunk and extends the replica, or
    /// only asks for a sync. The first run of a block also takes an empty last packet.
    fn take_packets<'b>(&self, mut input: Input<'b>, packets: &mut Vec<Packet<'b>>) -> Option<()> {
        let (rules, mut length) = (&self.rules, self.lengths.lock().unwrap().0);
        while input.0.len() >= LENGTHS_BYTES {
            let (packet_bytes, header_bytes) = (input.u32()? as usize, input.u16()? as usize);
            let syncs = Packet::has_sync_field(header_bytes)?;
            if packet_bytes > rules.packet_bytes_max {
                return None;
            }
            // The packet's length counts its own four bytes, but not the header.
            let Some(rest) = input.take(header_bytes + packet_bytes.checked_sub(4)?) else { break };
            let packet = Packet::parse(Input(rest), syncs, rules.chunk_bytes.get())?;
            if !rules.may_sync && self.writer.needs_sync(&packet) {
                return None;
            }
            if packet.is_last {
                let is_ordinary =
                    packet.seqno >= 0 && packet.offset == length && packet.data.is_empty();
                return (rules.is_first && is_ordinary && input.0.is_empty())
                    .then(|| packets.push(packet));
            }
            let extends = packet.offset % rules.chunk_bytes == 0 && packet.end() > length;
            let only_syncs = syncs && packet.data.is_empty();
            let is_ordinary =
                packet.seqno >= 0 && packet.offset <= length && (extends || only_syncs);
            let is_tail = self.mirror.is_none();
            if !is_ordinary || is_tail && self.checksum.crcs(packet.data) != packet.crcs {
                return None;
            }
            length = length.max(packet.end());
            packets.push(packet);
        }
        Some(())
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
        let (outcome, now_s) = (&mut self.outcome, monotonic_s());
        let is_last = outcome.has_last && self.waiting.is_empty();
        let mut waits = self.waits.lock().unwrap();
        waits.for_mirror_s = (!self.waiting.is_empty()).then_some(now_s);
        // The last acknowledgement is due until Python has finalized the replica.
        if !is_last {
            waits.of_upstream_s = waits.for_mirror_s;
        }
        let acks = if is_last { &mut outcome.last_ack } else { &mut outcome.unsent_acks };
        acks.delimited(|ack| {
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
