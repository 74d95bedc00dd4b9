//! Reads and writes the sockets of busy RPC connections (`rpc.shared_runs`), on several cores.
//! Twins: `ServedConnection.take_call`, `rpc.outbox` and the transports of the event loop, which
//! also handle every error and the end of a connection.

use std::io::Error;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::sync::Arc;

use hashbrown::HashMap;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyList};

use crate::helpers;
use crate::input::Input;
use crate::objects::{Object, attr};
use crate::rpc::private_frames::PrivateFrames;
use crate::rpc::requests::Requests;
use crate::rpc::socket_jobs::{Protection, Receiving, Sending};

/// The most sockets of one turn. Longer turns lose their data from the processor's cache, and delay
/// the journals' replies and new connections.
const READY_MAX: usize = 256;
/// The numbers of jobs for which it pays to wake a thread.
const RECEIVES_PER_THREAD: usize = 24;
const SENDS_PER_THREAD: usize = 12;

/// Bytes by the owner of a socket.
type ByOwner<'py> = Bound<'py, PyDict>;

/// A set of sockets. It is readable while one of the sockets is.
#[pyclass]
pub struct Sockets {
    epoll: OwnedFd,
    links: HashMap<RawFd, Link>,
    /// The sockets by the identity of their owners.
    by_owner: HashMap<usize, RawFd>,
    ready: Vec<libc::epoll_event>,
    /// The output that waits for `send_queued`. An entry is `None` after it was withdrawn.
    queued: Vec<Option<Sending>>,
    /// Whether `send_queued` is about to be called. No output is queued otherwise.
    #[pyo3(get, set)]
    is_queueing: bool,
}

struct Link {
    /// A `rpc.shared_runs.Member`.
    owner: Py<PyAny>,
    peer: Py<PyAny>,
    is_closing: Py<PyAny>,
    protection: Protection,
    /// The request header and the run key of the last data, if that was a grouped call. They save
    /// a look into the owner, which is seldom in the processor's cache.
    last_call: Option<(Py<PyBytes>, Py<PyAny>)>,
    /// Whether Python neither has pending output for the socket nor must protect its output.
    takes_frames: bool,
    /// The index of the socket's entry in `Sockets::queued`.
    queued_at: Option<usize>,
}

impl Link {
    /// Returns whether the socket may be used. A transport that fails closes the socket before it
    /// informs the owner, and another file may then get its number.
    fn is_open(&self, py: Python) -> PyResult<bool> {
        Ok(!self.is_closing.bind(py).call0()?.is_truthy()?)
    }

    /// Returns the run key and the request, if the data is one call for which the owner has a key.
    fn single_call<'py>(
        &mut self,
        received: &Receiving,
        requests: &mut Requests<'py>,
    ) -> PyResult<Option<(&Py<PyAny>, Object<'py>)>> {
        let mut input = Input(received.content());
        let Some(call) = requests.next(&mut input)?.filter(|_| input.0.is_empty()) else {
            return Ok(None);
        };
        let (py, header) = (call.py(), &requests.method);
        if self.last_call.as_ref().is_none_or(|(last, _)| last.as_bytes(py) != header.as_bytes()) {
            let owner = self.owner.bind(py);
            let Ok(keys) = attr!(owner.run_keys).cast_into::<PyDict>() else { return Ok(None) };
            self.last_call =
                keys.get_item(header)?.map(|key| (header.clone().unbind(), key.unbind()));
        }
        Ok(self.last_call.as_ref().map(|(_, key)| (key, call)))
    }

    fn queue(&mut self, queued: &mut Vec<Option<Sending>>, job: Sending) {
        self.queued_at = Some(queued.len());
        queued.push(Some(job));
    }
}

#[pymethods]
impl Sockets {
    #[new]
    fn new() -> PyResult<Self> {
        // SAFETY: the call has no pointers, and nothing else owns the new descriptor.
        let epoll = match unsafe { libc::epoll_create1(libc::EPOLL_CLOEXEC) } {
            -1 => return Err(Error::last_os_error().into()),
            epoll => unsafe { OwnedFd::from_raw_fd(epoll) },
        };
        let ready = vec![libc::epoll_event { events: 0, u64: 0 }; READY_MAX];
        let (links, by_owner) = (HashMap::new(), HashMap::new());
        Ok(Self { epoll, links, by_owner, ready, queued: vec![], is_queueing: false })
    }

    fn fileno(&self) -> RawFd {
        self.epoll.as_raw_fd()
    }

    /// Returns whether the socket was added. It is not while a former owner still has its number.
    fn add(
        &mut self,
        socket: RawFd,
        owner: Py<PyAny>,
        peer: Py<PyAny>,
        is_closing: Py<PyAny>,
        protection: Option<Py<PrivateFrames>>,
    ) -> bool {
        if self.links.contains_key(&socket) || !self.control(libc::EPOLL_CTL_ADD, socket) {
            return false;
        }
        self.by_owner.insert(owner.as_ptr().addr(), socket);
        let protection = protection.map(Arc::new);
        let link = Link {
            owner,
            peer,
            is_closing,
            protection,
            last_call: None,
            takes_frames: false,
            queued_at: None,
        };
        self.links.insert(socket, link);
        true
    }

    /// Removes a socket, and returns like `withdraw`.
    fn remove(&mut self, socket: RawFd) -> Option<Vec<u8>> {
        let unsent = self.withdraw(socket);
        self.by_owner.remove(&self.links.remove(&socket)?.owner.as_ptr().addr());
        self.control(libc::EPOLL_CTL_DEL, socket);
        unsent
    }

    /// Reads once from each ready socket, without waiting. Each single call for which its owner
    /// has a run key is added to `groups` as a `request`. Returns the size of these calls, and all
    /// other data, which is empty if its socket has ended, has failed or is closing.
    fn receive<'py>(
        &mut self,
        groups: Option<Object<'py>>,
        request: Object<'py>,
        frame_bytes_max: usize,
        now_ns: Object<'py>,
    ) -> PyResult<(usize, ByOwner<'py>)> {
        let py = request.py();
        let (mut grouped_bytes, others) = (0, PyDict::new(py));
        let mut requests = Requests::new(request, frame_bytes_max)?;
        for job in self.read_ready(&others)? {
            let link = self.links.get_mut(&job.socket).expect("only known sockets are read");
            match (&groups, link.single_call(&job, &mut requests)?) {
                (Some(groups), Some((key, call))) => {
                    groups.get_item(key)?.set_item(&link.owner, call)?;
                    link.peer.setattr(py, intern!(py, "received_ns"), &now_ns)?;
                    grouped_bytes += job.data.len();
                    if let Some(frames) = &job.protection {
                        frames.get().consume();
                    }
                }
                _ => {
                    link.last_call = None;
                    others.set_item(&link.owner, job.data)?;
                }
            }
        }
        Ok((grouped_bytes, others))
    }

    /// Queues bytes for a socket that has no pending output, and returns whether it has done so.
    /// `is_wrapped` says that the connection protects its output.
    fn queue(&mut self, socket: RawFd, data: &[u8], is_wrapped: bool) -> bool {
        let Some(link) = self.links.get_mut(&socket).filter(|_| self.is_queueing) else {
            return false;
        };
        link.takes_frames = is_wrapped == link.protection.is_some();
        link.queue(&mut self.queued, Sending::new(socket, None, data));
        true
    }

    /// Queues one frame for each owner from `start` on. Returns the frames that Python must send.
    fn queue_each<'py>(
        &mut self,
        owners: Bound<'py, PyList>,
        start: usize,
        mut frames: &[u8],
    ) -> PyResult<ByOwner<'py>> {
        let declined = PyDict::new(owners.py());
        for owner in owners.iter().skip(start) {
            let Some(size) = Input(frames).u32() else { break };
            let frame;
            (frame, frames) = frames.split_at(size_of::<u32>() + size as usize);
            let socket = self.by_owner.get(&owner.as_ptr().addr()).filter(|_| self.is_queueing);
            match socket.and_then(|socket| self.links.get_key_value_mut(socket)) {
                Some((&socket, link)) if link.takes_frames && link.queued_at.is_none() => {
                    let job = Sending::new(socket, link.protection.clone(), frame);
                    link.queue(&mut self.queued, job);
                }
                _ => declined.set_item(owner, frame)?,
            }
        }
        Ok(declined)
    }

    /// Leaves the socket's output to Python until the next `queue`. Returns the queued bytes, which
    /// must be sent first.
    fn withdraw(&mut self, socket: RawFd) -> Option<Vec<u8>> {
        let link = self.links.get_mut(&socket)?;
        link.takes_frames = false;
        let mut job = self.queued[link.queued_at.take()?].take()?;
        job.protect();
        Some(job.data)
    }

    /// Sends the queued output without waiting. Returns the number of sent bytes, and the rest.
    fn send_queued<'py>(&mut self, py: Python<'py>) -> PyResult<(usize, ByOwner<'py>)> {
        let mut jobs = Vec::with_capacity(self.queued.len());
        for job in self.queued.drain(..).flatten() {
            let link = self.links.get_mut(&job.socket).expect("removal withdraws the output");
            link.queued_at = None;
            if link.is_open(py)? {
                jobs.push(job);
            }
        }
        let (mut sent, unsent) = (0, PyDict::new(py));
        for job in helpers::share(jobs, SENDS_PER_THREAD, Sending::run) {
            sent += job.sent;
            if job.sent < job.data.len() {
                self.withdraw(job.socket);
                unsent.set_item(&self.links[&job.socket].owner, &job.data[job.sent..])?;
            }
        }
        Ok((sent, unsent))
    }
}

impl Sockets {
    /// Reads the ready sockets, and adds the owners of those that are closing to `closing`.
    fn read_ready(&mut self, closing: &ByOwner) -> PyResult<Vec<Receiving>> {
        let epoll = self.fileno();
        // SAFETY: the vector has READY_MAX entries.
        let count = unsafe { libc::epoll_wait(epoll, self.ready.as_mut_ptr(), READY_MAX as _, 0) };
        let ready = &self.ready[..usize::try_from(count).unwrap_or(0)];
        let mut jobs = Vec::with_capacity(ready.len());
        for socket in ready.iter().map(|event| event.u64 as RawFd) {
            let Some(link) = self.links.get(&socket) else { continue };
            if link.is_open(closing.py())? {
                jobs.push(Receiving::new(socket, link.protection.clone()));
            } else {
                closing.set_item(&link.owner, b"")?;
            }
        }
        Ok(helpers::share(jobs, RECEIVES_PER_THREAD, Receiving::run))
    }

    fn control(&self, operation: i32, socket: RawFd) -> bool {
        let mut event = libc::epoll_event { events: libc::EPOLLIN as u32, u64: socket as u64 };
        // SAFETY: the event outlives the call.
        unsafe { libc::epoll_ctl(self.fileno(), operation, socket, &mut event) == 0 }
    }
}
