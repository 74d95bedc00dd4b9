//! Passes the successful reply to a write request up the pipeline.
//! Twin: `BlockWrite._set_up` in `datanode.writes.block_write`.

use std::os::fd::RawFd;
use std::sync::Mutex;
use std::time::Duration;

use libc::POLLIN;

use crate::datanode::stream::Stream;
use crate::system_calls::{poll, send_now};

/// A delimited BlockOpResponseProto with the status SUCCESS and an empty `firstBadLink`.
const SUCCESS: &[u8] = &[4, 0x08, 0, 0x12, 0];

/// The reply to one request. It holds whether the extension has sent it, once that is decided.
#[derive(Default)]
pub struct Reply(Mutex<Option<bool>>);

impl Reply {
    /// Leaves the reply to Python unless it has been sent, and returns whether it has.
    pub fn withhold(&self) -> bool {
        *self.0.lock().unwrap().get_or_insert(false)
    }

    /// Waits for the next node's reply, if there is such a node, and sends that of this node.
    /// Returns the bytes that the socket has not accepted. Any other reply stays in its buffer.
    pub fn pass(
        &self,
        upstream: RawFd,
        mut mirror: Option<&mut Stream>,
        limit: Duration,
    ) -> Option<Vec<u8>> {
        if let Some(mirror) = &mut mirror {
            poll([(mirror.socket, POLLIN), (-1, 0)], limit)?;
            mirror.fill()?;
            if mirror.unused() != SUCCESS {
                return None;
            }
        }
        // The lock is held while the reply is sent, so that no restart notice overtakes it.
        let mut is_sent = self.0.lock().unwrap();
        is_sent.get_or_insert(true).then(|| {
            if let Some(mirror) = mirror {
                mirror.start = mirror.end;
            }
            send_now(upstream, SUCCESS).to_vec()
        })
    }
}
