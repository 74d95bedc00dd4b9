//! Limits the number of transfer threads that wait for the GIL after waiting for a peer.
//!
//! A thread that waits for the GIL wakes up once per switch interval. If thousands of peers act at
//! the same moment, those wake-ups leave no processor time for the thread that has the GIL. Threads
//! therefore sleep here until it is nearly their turn. A place is free again as soon as its thread
//! has the GIL, so no disk and no peer can hold one.

use std::os::fd::RawFd;
use std::sync::{Condvar, Mutex};
use std::time::Duration;

use pyo3::prelude::*;

use crate::system_calls::poll;

const PLACES: usize = 4;
/// The number of threads that have a place or wait for one, and the places that were handed on.
static COUNTS: Mutex<(usize, usize)> = Mutex::new((0, 0));
static HANDED_ON: Condvar = Condvar::new();

/// Works like `Python::detach`, and returns through the turnstile.
pub fn detach<T: Send>(py: Python, work: impl FnOnce() -> T + Send) -> T {
    let result = py.detach(|| {
        let result = work();
        enter();
        result
    });
    leave();
    result
}

fn enter() {
    let mut counts = COUNTS.lock().unwrap();
    counts.0 += 1;
    if counts.0 > PLACES {
        // A new thread always sleeps first, so that it does not overtake the others.
        counts = HANDED_ON.wait(counts).unwrap();
        HANDED_ON.wait_while(counts, |counts| counts.1 == 0).unwrap().1 -= 1;
    }
}

fn leave() {
    let mut counts = COUNTS.lock().unwrap();
    counts.0 -= 1;
    if counts.0 >= PLACES {
        counts.1 += 1;
        drop(counts);
        HANDED_ON.notify_one();
    }
}

/// Waits until one of two sockets has data or has ended, and returns which of them do. A negative
/// socket is ignored. A signal may end the wait early.
#[pyfunction]
pub fn await_sockets(py: Python, sockets: [RawFd; 2], limit_ms: u64) -> [bool; 2] {
    let wanted = sockets.map(|socket| (socket, libc::POLLIN));
    let found = detach(py, || poll(wanted, Duration::from_millis(limit_ms)));
    found.unwrap_or_default().map(|events| events != 0)
}
