//! System calls on descriptors that Python owns. A failure gives `None` and no reason, because
//! Python repeats the call and reports its error.

use std::os::fd::RawFd;
use std::time::Duration;

/// Waits until a socket has data or has ended, and returns which ones. A negative one is ignored.
pub fn readable(sockets: [RawFd; 2], limit: Duration) -> Option<[bool; 2]> {
    let mut polled = sockets.map(|fd| libc::pollfd { fd, events: libc::POLLIN, revents: 0 });
    let limit_ms = limit.as_millis().try_into().ok()?;
    // SAFETY: the array has two entries.
    let count = unsafe { libc::poll(polled.as_mut_ptr(), 2, limit_ms) };
    (count > 0).then(|| polled.map(|socket| socket.revents != 0))
}

/// Receives at least one byte, without waiting.
pub fn receive(socket: RawFd, space: &mut [u8]) -> Option<usize> {
    // SAFETY: the pointer and the length are those of one slice.
    let count =
        unsafe { libc::recv(socket, space.as_mut_ptr().cast(), space.len(), libc::MSG_DONTWAIT) };
    usize::try_from(count).ok().filter(|&count| count > 0)
}

/// Sends what the socket accepts without waiting, and returns the rest.
pub fn send_now(socket: RawFd, data: &[u8]) -> &[u8] {
    if data.is_empty() {
        return data;
    }
    let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
    // SAFETY: the pointer and the length are those of one slice.
    let count = unsafe { libc::send(socket, data.as_ptr().cast(), data.len(), flags) };
    &data[usize::try_from(count).unwrap_or(0)..]
}

/// Writes all of `data`.
pub fn write_at(file: RawFd, data: &[u8], offset: usize) -> Option<()> {
    let offset = offset.try_into().ok()?;
    // SAFETY: the pointer and the length are those of one slice.
    let count = unsafe { libc::pwrite(file, data.as_ptr().cast(), data.len(), offset) };
    (usize::try_from(count) == Ok(data.len())).then_some(())
}

/// Appends exactly `count` bytes of the file to `output`.
pub fn read_at(file: RawFd, offset: usize, count: usize, output: &mut Vec<u8>) -> Option<()> {
    let offset = offset.try_into().ok()?;
    output.reserve(count);
    let space = output.spare_capacity_mut().as_mut_ptr();
    // SAFETY: there is space for `count` bytes, and they count only if all of them were read.
    unsafe {
        let found = libc::pread(file, space.cast(), count, offset);
        (usize::try_from(found) == Ok(count)).then(|| output.set_len(output.len() + count))
    }
}
