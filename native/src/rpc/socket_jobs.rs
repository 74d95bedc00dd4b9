//! The work on one socket that any thread can do (`sockets`). The event loop waits for these jobs,
//! so it neither closes nor uses their sockets meanwhile.

use std::cell::RefCell;
use std::os::fd::RawFd;
use std::sync::Arc;

use pyo3::Py;

use crate::rpc::private_frames::PrivateFrames;
use crate::system_calls;

const READ_BYTES_MAX: usize = 64 << 10;

pub type Protection = Option<Arc<Py<PrivateFrames>>>;

pub struct Receiving {
    pub socket: RawFd,
    pub protection: Protection,
    /// The received bytes. There are none if the socket has ended or failed.
    pub data: Vec<u8>,
    /// The content of `data`, if that is one protected frame.
    decrypted: Option<Vec<u8>>,
}

impl Receiving {
    pub fn new(socket: RawFd, protection: Protection) -> Self {
        Self { socket, protection, data: vec![], decrypted: None }
    }

    pub fn run(&mut self) {
        thread_local!(static SPACE: RefCell<Vec<u8>> = RefCell::new(vec![0; READ_BYTES_MAX]));
        SPACE.with_borrow_mut(|space| {
            let size = system_calls::receive(self.socket, space).unwrap_or(0);
            self.data.extend_from_slice(&space[..size]);
        });
        self.decrypted = self.protection.as_ref().and_then(|frames| frames.get().peek(&self.data));
    }

    /// Returns the bytes in which calls may be found.
    pub fn content(&self) -> &[u8] {
        if self.protection.is_some() {
            self.decrypted.as_deref().unwrap_or(&[])
        } else {
            &self.data
        }
    }
}

pub struct Sending {
    pub socket: RawFd,
    /// The protection that `data` still lacks.
    protection: Protection,
    pub data: Vec<u8>,
    pub sent: usize,
}

impl Sending {
    pub fn new(socket: RawFd, protection: Protection, data: &[u8]) -> Self {
        Self { socket, protection, data: data.to_vec(), sent: 0 }
    }

    pub fn protect(&mut self) {
        if let Some(frames) = self.protection.take() {
            self.data = frames.get().wrap(&self.data);
        }
    }

    /// Sends what the socket accepts. The transport meets any error again when it writes the rest.
    pub fn run(&mut self) {
        self.protect();
        self.sent = self.data.len() - system_calls::send_now(self.socket, &self.data).len();
    }
}
