//! Replies that another core encodes and writes to their socket (`rpc.runs.Replies`).
//!
//! They are made from copies, so the event loop may go on meanwhile. The core that encodes them
//! also sends them: moving their bytes between two caches would cost as much as the hand-over
//! saves.

use std::io::Write;
use std::net::TcpStream;
use std::os::fd::{BorrowedFd, RawFd};
use std::sync::{Arc, Mutex};

use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::helpers;
use crate::objects::Object;

/// Waking another thread takes longer than encoding and sending less than this.
const SHARED_BYTES_MIN: usize = 48 << 10;

/// What the replies of a run are made from.
pub trait Encode: Send + 'static {
    /// Returns an estimate of the encoded size.
    fn size(&self) -> usize;
    fn encode(&self, frames: &mut Vec<u8>);
}

/// Returns the encoded replies as `bytes` if they are small, and otherwise a `Replies`.
pub fn frames_or_replies(py: Python, source: impl Encode) -> PyResult<Object> {
    let is_small = source.size() < SHARED_BYTES_MIN;
    let mut job = Job { source: Some(Box::new(source)), socket: None, frames: vec![], sent: 0 };
    if is_small {
        job.run();
        return Ok(PyBytes::new(py, &job.frames).into_any());
    }
    Ok(Bound::new(py, Replies(Arc::new(Mutex::new(job))))?.into_any())
}

#[pyclass(frozen)]
pub struct Replies(Arc<Mutex<Job>>);

#[pymethods]
impl Replies {
    /// Offers the job to a helper thread. `socket` must be open and non-blocking, and must get no
    /// other data until `finish`.
    fn start_sending(&self, socket: RawFd) {
        // SAFETY: the socket is open now. The job gets a duplicate, because the event loop may
        // close this one at any time, and another client may then get its number.
        let duplicate = unsafe { BorrowedFd::borrow_raw(socket) }.try_clone_to_owned();
        self.0.lock().unwrap().socket = duplicate.ok().map(TcpStream::from);
        helpers::offer(&self.0, |job| job.lock().unwrap().run());
    }

    /// Waits for the helper, or does its work. Returns the number of sent bytes and the bytes that
    /// are left.
    fn finish<'py>(&self, py: Python<'py>) -> (usize, Bound<'py, PyBytes>) {
        let mut job = self.0.lock().unwrap();
        job.run();
        (job.sent, PyBytes::new(py, &job.frames))
    }
}

struct Job {
    source: Option<Box<dyn Encode>>,
    socket: Option<TcpStream>,
    /// The encoded bytes that have not been sent.
    frames: Vec<u8>,
    sent: usize,
}

impl Job {
    /// Encodes the replies and sends what the socket accepts. A second call does nothing.
    fn run(&mut self) {
        let Some(source) = self.source.take() else { return };
        self.frames.reserve(source.size());
        source.encode(&mut self.frames);
        if let Some(mut socket) = self.socket.take() {
            // An error is ignored here, because the event loop gets it too when it writes the rest.
            self.sent = socket.write(&self.frames).unwrap_or(0);
            self.frames = self.frames[self.sent..].to_vec();
        }
    }
}
