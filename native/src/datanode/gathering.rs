//! Lets the packets of a fast writer gather in their socket, so that one wake-up, one write and one
//! send of acknowledgements serve several of them.

use std::os::fd::RawFd;
use std::time::Duration;

use crate::system_calls::set_low_water;

/// The bytes that must arrive without a pause before packets gather. This limits what the waits
/// cost a writer that needs an acknowledgement to go on.
const STEADY_BYTES: usize = 8 << 20;
const BATCH_BYTES_MAX: usize = 512 << 10;
/// The time after which an incomplete batch is handled.
const PAUSE: Duration = Duration::from_millis(2);

/// The state of one run. Dropping it restores the socket.
pub struct Gathering {
    socket: RawFd,
    batch_bytes: usize,
    steady_bytes: usize,
    packet_bytes: usize,
    /// Whether a packet was synced, or shorter than the previous one. Such a writer never waits.
    has_flushed: bool,
    is_on: bool,
}

impl Gathering {
    pub fn new(socket: RawFd, buffer_bytes: usize) -> Self {
        let batch_bytes = BATCH_BYTES_MAX.min(buffer_bytes / 2);
        Self {
            socket,
            batch_bytes,
            steady_bytes: 0,
            packet_bytes: 0,
            has_flushed: false,
            is_on: false,
        }
    }

    /// Shortens a wait if the socket may be holding packets back.
    pub fn limit(&self, wait: Duration) -> Duration {
        if self.is_on { wait.min(PAUSE) } else { wait }
    }

    pub fn note_packet(&mut self, data_bytes: usize, syncs: bool) {
        self.has_flushed |= syncs || data_bytes < self.packet_bytes;
        self.packet_bytes = data_bytes;
        self.steady_bytes += data_bytes;
        self.switch(self.steady_bytes >= STEADY_BYTES && !self.has_flushed);
    }

    pub fn note_pause(&mut self) {
        self.steady_bytes = 0;
        self.switch(false);
    }

    fn switch(&mut self, is_on: bool) {
        if is_on != self.is_on {
            set_low_water(self.socket, if is_on { self.batch_bytes } else { 1 });
            self.is_on = is_on;
        }
    }
}

impl Drop for Gathering {
    fn drop(&mut self) {
        self.switch(false);
    }
}
