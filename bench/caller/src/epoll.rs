//! Linux's epoll, which the standard library lacks.

use std::io::{Error, ErrorKind, Result};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};

pub const READABLE: u32 = 1;
pub const WRITABLE: u32 = 4;
const ADD: i32 = 1;
const MODIFY: i32 = 3;

#[repr(C)]
#[cfg_attr(target_arch = "x86_64", repr(packed))]
#[derive(Clone, Copy, Default)]
pub struct Event {
    pub flags: u32,
    pub token: u64,
}

unsafe extern "C" {
    fn epoll_create1(flags: i32) -> i32;
    fn epoll_ctl(epoll: i32, operation: i32, socket: i32, event: *const Event) -> i32;
    fn epoll_wait(epoll: i32, events: *mut Event, most: i32, timeout_ms: i32) -> i32;
}

pub struct Epoll(OwnedFd);

impl Epoll {
    pub fn new() -> Result<Self> {
        // SAFETY: the descriptor is new, so nothing else owns it.
        unsafe { Ok(Self(OwnedFd::from_raw_fd(checked(epoll_create1(0))?))) }
    }

    pub fn add(&self, socket: &impl AsRawFd, event: Event) -> Result<()> {
        self.control(ADD, socket, event)
    }

    pub fn modify(&self, socket: &impl AsRawFd, event: Event) -> Result<()> {
        self.control(MODIFY, socket, event)
    }

    pub fn wait<'a>(&self, events: &'a mut [Event], timeout_ms: i32) -> Result<&'a [Event]> {
        let (epoll, most) = (self.0.as_raw_fd(), events.len() as i32);
        // SAFETY: the kernel writes at most `most` events.
        match checked(unsafe { epoll_wait(epoll, events.as_mut_ptr(), most, timeout_ms) }) {
            Err(error) if error.kind() == ErrorKind::Interrupted => Ok(&[]),
            count => Ok(&events[..count? as usize]),
        }
    }

    fn control(&self, operation: i32, socket: &impl AsRawFd, event: Event) -> Result<()> {
        let (epoll, socket) = (self.0.as_raw_fd(), socket.as_raw_fd());
        // SAFETY: the kernel only reads the event, during the call.
        checked(unsafe { epoll_ctl(epoll, operation, socket, &event) }).map(drop)
    }
}

fn checked(result: i32) -> Result<i32> {
    if result < 0 {
        return Err(Error::last_os_error());
    }
    Ok(result)
}
