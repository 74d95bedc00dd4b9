//! Reads and writes the sockets of busy RPC connections (`rpc.shared_runs`). Twin: the transports
//! of the event loop, which also handle every error and the end of a connection.

use std::io::Error;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};

use hashbrown::HashMap;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict};

use crate::system_calls;

const READY_MAX: usize = 1024;
const READ_BYTES_MAX: usize = 64 << 10;

/// A set of sockets, each with its owner. It is readable while one of the sockets is.
#[pyclass]
pub struct Sockets {
    epoll: OwnedFd,
    /// The owner of each socket, and the function that says whether it is closing the socket.
    owners: HashMap<RawFd, (Py<PyAny>, Py<PyAny>)>,
    ready: Vec<libc::epoll_event>,
    space: Vec<u8>,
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
        Ok(Self { epoll, owners: HashMap::new(), ready, space: vec![0; READ_BYTES_MAX] })
    }

    fn fileno(&self) -> RawFd {
        self.epoll.as_raw_fd()
    }

    /// Returns whether the socket was added. It is not read once `is_closing` returns true, because
    /// a transport that fails closes it before it tells the owner.
    fn add(&mut self, socket: RawFd, owner: Py<PyAny>, is_closing: Py<PyAny>) -> bool {
        let is_added = self.control(libc::EPOLL_CTL_ADD, socket);
        if is_added {
            self.owners.insert(socket, (owner, is_closing));
        }
        is_added
    }

    fn remove(&mut self, socket: RawFd) {
        if self.owners.remove(&socket).is_some() {
            self.control(libc::EPOLL_CTL_DEL, socket);
        }
    }

    /// Reads once from each ready socket, without waiting. Returns the data by owner; it is empty
    /// if the socket has ended, has failed or is closing.
    fn receive<'py>(&mut self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let (epoll, received) = (self.fileno(), PyDict::new(py));
        // SAFETY: the vector has READY_MAX entries.
        let count = unsafe { libc::epoll_wait(epoll, self.ready.as_mut_ptr(), READY_MAX as _, 0) };
        for event in &self.ready[..usize::try_from(count).unwrap_or(0)] {
            let socket = event.u64 as RawFd;
            if let Some((owner, is_closing)) = self.owners.get(&socket) {
                let is_open = !is_closing.call0(py)?.is_truthy(py)?;
                let size = is_open.then(|| system_calls::receive(socket, &mut self.space));
                let size = size.flatten().unwrap_or(0);
                received.set_item(owner, PyBytes::new(py, &self.space[..size]))?;
            }
        }
        Ok(received)
    }
}

impl Sockets {
    fn control(&self, operation: i32, socket: RawFd) -> bool {
        let mut event = libc::epoll_event { events: libc::EPOLLIN as u32, u64: socket as u64 };
        // SAFETY: the event outlives the call.
        unsafe { libc::epoll_ctl(self.fileno(), operation, socket, &mut event) == 0 }
    }
}

/// Sends what the socket accepts without waiting, and returns the number of bytes.
#[pyfunction]
pub fn send_now(socket: RawFd, data: &[u8]) -> usize {
    data.len() - system_calls::send_now(socket, data).len()
}
