//! Serves a connection's consecutive short reads and short-circuit operations without the GIL.
//! Twins: `datanode.data_port.xceiver` and `datanode.short_circuit.operations`.
//!
//! Python checks the token and finds the replica. A request that is not ordinary stays in the
//! receive buffer, and nothing has been sent for it.

use std::collections::HashMap;
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::datanode::read_packets::ReadPackets;
use crate::datanode::replica_reads::open_files;
use crate::datanode::stream::{Connection, Stream};
use crate::datanode::turnstile;
use crate::input::Input;
use crate::output::Output;
use crate::system_calls::{await_readable, send_all, send_descriptors};

const VERSION: &[u8] = &[0, 28];
const READ_BLOCK: u8 = 81;
const REQUEST_FDS: u8 = 87;
const RELEASE_FDS: u8 = 88;
const CHUNK_BYTES: usize = 512;
/// `datanode.transfer.read_packets.PACKET_BYTES`.
const PACKET_BYTES: usize = 64 << 10;
const CRC_BYTES: usize = 4;
/// The header of a meta file with CRC32C for chunks of 512 bytes.
const META_HEADER: &[u8] = &[0, 1, 2, 0, 0, 2, 0];
/// A delimited message whose only field is the status SUCCESS.
const SUCCESS: &[u8] = &[2, 8, 0];
const CHECKSUM_OK: &[u8] = &[2, 8, 6];
/// A delimited BlockOpResponseProto with SUCCESS and the version 1 of the meta file.
const DESCRIPTORS_FOLLOW: &[u8] = &[4, 8, 0, 0x30, 1];
const REQUEST_BYTES_MAX: usize = 2048;
const GRANTS_MAX: usize = 256;
const SPARE_BUFFERS_MAX: usize = 8;

/// `datanode.data_port.native_reads.Rules`.
#[derive(FromPyObject)]
pub struct Rules {
    idle_ms: u64,
    timeout_ms: u64,
    read_bytes_max: usize,
    grant_ms: u64,
    is_local: bool,
}

/// The paths of a finalized replica, and its length.
type Replica = (PathBuf, PathBuf, usize);

/// Python's permission to read a replica.
struct Grant {
    replica: Replica,
    generation: u64,
    end: Instant,
}

#[derive(Default, IntoPyObject)]
pub struct Counts {
    local_reads: usize,
    local_bytes: usize,
    remote_reads: usize,
    remote_bytes: usize,
    operations: usize,
    duration_ns: u128,
    descriptors: usize,
}

/// The state that the connections of a DataNode share.
#[pyclass(frozen)]
#[derive(Default)]
pub struct ReadGrants {
    generation: AtomicU64,
    /// The grants by the request's header, which has the block and its token.
    grants: Mutex<HashMap<Vec<u8>, Arc<Grant>>>,
    counts: Mutex<Counts>,
    /// The most recently used buffer is reused first, because it is in the processor's cache.
    buffers: Mutex<Vec<Vec<u8>>>,
}

#[pymethods]
impl ReadGrants {
    #[new]
    fn new() -> Self {
        Self::default()
    }

    /// Ends all grants, including those that Python is deciding on.
    fn revoke(&self) {
        self.generation.fetch_add(1, SeqCst);
    }

    /// Returns what was counted since the last call.
    fn take_counts(&self) -> Counts {
        std::mem::take(&mut locked(&self.counts))
    }
}

impl ReadGrants {
    fn holds(&self, grant: &Grant) -> bool {
        grant.generation == self.generation.load(SeqCst) && Instant::now() < grant.end
    }

    fn find(&self, header: &[u8]) -> Option<Arc<Grant>> {
        locked(&self.grants).get(header).filter(|grant| self.holds(grant)).cloned()
    }

    fn keep(&self, header: &[u8], grant: Arc<Grant>) {
        let mut grants = locked(&self.grants);
        if grants.len() >= GRANTS_MAX {
            grants.clear();
        }
        grants.insert(header.to_vec(), grant);
    }

    /// Opens the files, unless a replica changes meanwhile.
    fn open(&self, grant: &Grant) -> Option<[std::fs::File; 2]> {
        let (data, meta, length) = &grant.replica;
        let sizes = (*length as u64, crc_offset(length.next_multiple_of(CHUNK_BYTES)) as u64);
        open_files((data, meta), sizes, META_HEADER).filter(|_| self.holds(grant))
    }
}

/// The fields of `datanode.data_port.native_reads.Outcome`.
#[derive(Default, IntoPyObject)]
pub struct Outcome {
    unused: (usize, usize),
    op: u8,
    request: Vec<u8>,
    elapsed_ns: u128,
    errno: i32,
}

/// The runs of one connection.
#[pyclass(frozen)]
pub struct ReadRuns {
    shared: Py<ReadGrants>,
    idle_since: Mutex<Option<Instant>>,
}

#[pymethods]
impl ReadRuns {
    #[new]
    fn new(shared: Py<ReadGrants>) -> Self {
        Self { shared, idle_since: Mutex::new(None) }
    }

    /// Returns how long a run has waited for a request, or `None` if it is not waiting for one.
    fn idle_ms(&self) -> Option<u128> {
        locked(&self.idle_since).map(|since| since.elapsed().as_millis())
    }

    /// Serves requests until one is declined or can't be completed. `decider` is a
    /// `datanode.data_port.native_reads.ReadRuns`.
    fn run(
        &self,
        py: Python,
        rules: Rules,
        mut connection: Connection,
        decider: &Bound<PyAny>,
    ) -> PyResult<Outcome> {
        let (shared, idle_since) = (self.shared.get(), &self.idle_since);
        let stream = Stream::of(&mut connection)?;
        let mut run = Run { shared, idle_since, rules, stream, began: Instant::now() };
        let mut decision = None;
        loop {
            let outcome = match turnstile::detach(py, || run.serve(decision.take())) {
                Stop::Undecided => match run.decide(py, decider)? {
                    None => Outcome::default(),
                    found => {
                        decision = found;
                        continue;
                    }
                },
                Stop::Ended(outcome) => outcome,
            };
            return Ok(Outcome { unused: (run.stream.start, run.stream.end), ..outcome });
        }
    }
}

enum Decision {
    Read(Arc<Grant>),
    Pass { grant: Grant, wants_receipt: bool },
    Released,
}

enum Stop {
    /// Python must decide on the request at the start of the buffer.
    Undecided,
    Ended(Outcome),
}

fn declined() -> Stop {
    Stop::Ended(Outcome::default())
}

fn errno_of(error: &io::Error) -> i32 {
    error.raw_os_error().unwrap_or(libc::EIO)
}

struct Run<'a> {
    shared: &'a ReadGrants,
    idle_since: &'a Mutex<Option<Instant>>,
    rules: Rules,
    stream: Stream<'a>,
    /// The arrival of the current request.
    began: Instant,
}

impl Run<'_> {
    fn decide(&self, py: Python, decider: &Bound<PyAny>) -> PyResult<Option<Decision>> {
        let Some(request) = Request::of(self.stream.unused()) else { return Ok(None) };
        let generation = self.shared.generation.load(SeqCst);
        let end = Instant::now() + Duration::from_millis(self.rules.grant_ms);
        let grant = |replica| Grant { replica, generation, end };
        let ask = |method| decider.call_method1(method, (PyBytes::new(py, request.body),));
        Ok(match request.op {
            READ_BLOCK => {
                let found: Option<Replica> = ask(intern!(py, "grant_read"))?.extract()?;
                found.map(|replica| Decision::Read(Arc::new(grant(replica))))
            }
            REQUEST_FDS => {
                let found: Option<(Replica, bool)> =
                    ask(intern!(py, "grant_descriptors"))?.extract()?;
                found.map(|(replica, wants_receipt)| Decision::Pass {
                    grant: grant(replica),
                    wants_receipt,
                })
            }
            _ => ask(intern!(py, "release"))?.is_truthy()?.then_some(Decision::Released),
        })
    }

    fn serve(&mut self, mut decision: Option<Decision>) -> Stop {
        loop {
            if let Err(stop) = self.serve_one(decision.take()) {
                return stop;
            }
        }
    }

    fn serve_one(&mut self, decision: Option<Decision>) -> Result<(), Stop> {
        if decision.is_none() {
            self.await_request()?;
        }
        let request = Request::of(self.stream.unused()).ok_or_else(declined)?;
        let (op, size, body) = (request.op, request.size, request.body.to_vec());
        let is_complete = match (op, decision) {
            (READ_BLOCK, decision) => self.read(&body, size, decision)?,
            (_, Some(Decision::Pass { grant, wants_receipt })) => {
                let files = self.shared.open(&grant).ok_or_else(declined)?;
                self.stream.start += size;
                self.pass(files, wants_receipt).map(|()| true)
            }
            (_, Some(_)) => {
                self.stream.start += size;
                send_all(self.stream.socket, SUCCESS).map(|()| true)
            }
            (REQUEST_FDS | RELEASE_FDS, None) => return Err(Stop::Undecided),
            (_, None) => return Err(declined()),
        };
        let errno = match is_complete {
            Ok(true) => return Ok(()),
            Ok(false) => 0,
            Err(error) => errno_of(&error),
        };
        let elapsed_ns = self.began.elapsed().as_nanos();
        Err(Stop::Ended(Outcome { op, request: body, elapsed_ns, errno, unused: (0, 0) }))
    }

    fn await_request(&mut self) -> Result<(), Stop> {
        *locked(self.idle_since) = Some(Instant::now());
        let awaited = self.await_bytes(self.rules.idle_ms);
        *locked(self.idle_since) = None;
        self.began = Instant::now();
        awaited.map_err(|error| Stop::Ended(Outcome { errno: errno_of(&error), ..<_>::default() }))
    }

    /// Waits until the buffer has a byte, or the connection has ended.
    fn await_bytes(&mut self, limit_ms: u64) -> io::Result<()> {
        if self.stream.unused().is_empty() {
            await_readable(self.stream.socket, limit_ms)?;
            self.stream.fill();
        }
        Ok(())
    }

    /// Serves a read. The inner result is `false` if Python must receive the client's status.
    fn read(
        &mut self,
        body: &[u8],
        size: usize,
        decision: Option<Decision>,
    ) -> Result<io::Result<bool>, Stop> {
        let read = Read::of(body).ok_or_else(declined)?;
        if !(1..=self.rules.read_bytes_max).contains(&read.length) {
            return Err(declined());
        }
        let grant = if let Some(Decision::Read(grant)) = decision {
            self.shared.keep(read.header, grant.clone());
            grant
        } else {
            self.shared.find(read.header).ok_or(Stop::Undecided)?
        };
        let mut reply = locked(&self.shared.buffers).pop().unwrap_or_default();
        reply.clear();
        let count = read.write_reply(self.shared, &grant, &mut reply).ok_or_else(declined)?;
        self.stream.start += size;
        let sent = send_all(self.stream.socket, &reply);
        let mut buffers = locked(&self.shared.buffers);
        if buffers.len() < SPARE_BUFFERS_MAX {
            buffers.push(reply);
        }
        drop(buffers);
        Ok(sent.and_then(|()| self.finish_read(count)))
    }

    fn finish_read(&mut self, count: usize) -> io::Result<bool> {
        let mut counts = locked(&self.shared.counts);
        if self.rules.is_local {
            counts.local_reads += 1;
            counts.local_bytes += count;
        } else {
            counts.remote_reads += 1;
            counts.remote_bytes += count;
        }
        drop(counts);
        // Hadoop's client sends the length of its status and the rest separately.
        while CHECKSUM_OK[..2].starts_with(self.stream.unused()) {
            await_readable(self.stream.socket, self.rules.timeout_ms)?;
            if self.stream.fill().is_none() {
                break;
            }
        }
        if ![CHECKSUM_OK, SUCCESS].iter().any(|status| self.stream.unused().starts_with(status)) {
            return Ok(false);
        }
        self.stream.start += SUCCESS.len();
        let mut counts = locked(&self.shared.counts);
        counts.operations += 1;
        counts.duration_ns += self.began.elapsed().as_nanos();
        Ok(true)
    }

    fn pass(&mut self, files: [std::fs::File; 2], wants_receipt: bool) -> io::Result<()> {
        locked(&self.shared.counts).descriptors += 1;
        send_all(self.stream.socket, DESCRIPTORS_FOLLOW)?;
        let descriptors: [RawFd; 2] = files.each_ref().map(AsRawFd::as_raw_fd);
        send_descriptors(self.stream.socket, descriptors, wants_receipt.into())?;
        drop(files);
        if wants_receipt {
            self.await_bytes(self.rules.timeout_ms)?;
            if self.stream.unused().is_empty() {
                return Err(io::Error::from_raw_os_error(libc::ECONNRESET));
            }
            self.stream.start += 1;
        }
        Ok(())
    }
}

/// A complete request of any operation.
struct Request<'a> {
    op: u8,
    body: &'a [u8],
    /// The number of bytes from the version to the end of the body.
    size: usize,
}

impl<'a> Request<'a> {
    fn of(received: &'a [u8]) -> Option<Self> {
        let mut input = Input(received);
        input.expect(VERSION)?;
        let (op, body) = (input.u8()?, short_delimited(&mut input)?);
        Some(Self { op, body, size: received.len() - input.0.len() })
    }
}

/// An OpReadBlockProto that has its fields once and in order, and leaves its data in the page cache.
struct Read<'a> {
    header: &'a [u8],
    offset: usize,
    length: usize,
    with_checksums: bool,
}

impl<'a> Read<'a> {
    fn of(body: &'a [u8]) -> Option<Self> {
        let mut input = Input(body);
        input.expect(&[0x0a])?;
        let header = short_delimited(&mut input)?;
        let (offset, length) = (number(&mut input, 0x10)?, number(&mut input, 0x18)?);
        let with_checksums = !input.0.starts_with(&[0x20]) || number(&mut input, 0x20)? != 0;
        if !input.0.is_empty() {
            input.expect(&[0x2a])?;
            let strategy = short_delimited(&mut input)?;
            let mut readahead = Input(strategy.strip_prefix(&[8, 0]).unwrap_or(strategy));
            if !readahead.0.is_empty() {
                number(&mut readahead, 0x10)?;
            }
            (readahead.0.is_empty() && input.0.is_empty()).then_some(())?;
        }
        Some(Self { header, offset, length, with_checksums })
    }

    /// Writes the reply and all packets. Returns the length of the data.
    fn write_reply(&self, shared: &ReadGrants, grant: &Grant, out: &mut Vec<u8>) -> Option<usize> {
        let stored = grant.replica.2;
        let wanted = self.offset.checked_add(self.length).filter(|&end| end <= stored)?;
        let start = self.offset - self.offset % CHUNK_BYTES;
        let end = wanted.next_multiple_of(CHUNK_BYTES).min(stored);
        let [data, meta] = shared.open(grant)?;
        out.delimited(|out| {
            out.number(1, 0);
            out.message(4, |out| {
                out.message(1, |out| {
                    out.number(1, if self.with_checksums { META_HEADER[2].into() } else { 0 });
                    out.number(2, CHUNK_BYTES as i64);
                });
                out.number(2, start as i64);
            });
        });
        let packets = ReadPackets {
            start,
            end,
            packet_bytes: PACKET_BYTES,
            chunk_bytes: CHUNK_BYTES,
            crc_bytes: if self.with_checksums { CRC_BYTES } else { 0 },
            readahead_bytes: 0,
        };
        packets.write_all((data.as_raw_fd(), meta.as_raw_fd()), out)?;
        Some(end - start)
    }
}

/// Returns the position in the meta file of the checksum of the chunk that starts at `offset`.
fn crc_offset(offset: usize) -> usize {
    META_HEADER.len() + offset / CHUNK_BYTES * CRC_BYTES
}

/// Reads a field with this tag and a varint.
fn number(input: &mut Input, tag: u8) -> Option<usize> {
    input.expect(&[tag])?;
    prost::decode_length_delimiter(&mut input.0).ok()
}

/// Reads a delimited message whose length has at most two bytes. Python refuses overlong lengths.
fn short_delimited<'a>(input: &mut Input<'a>) -> Option<&'a [u8]> {
    input.0.iter().take(2).find(|&&byte| byte < 0x80)?;
    input.delimited().filter(|message| message.len() <= REQUEST_BYTES_MAX)
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("a panic ends the process")
}
