//! System calls on descriptors that Python owns. A failure gives `None` and no reason, because
//! Python repeats the call and reports its error. Calls that wait or write a file return theirs.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::RawFd;
use std::time::Duration;

/// Waits for events of two sockets, and returns those of each. A negative socket is ignored.
pub fn poll(wanted: [(RawFd, i16); 2], limit: Duration) -> Option<[i16; 2]> {
    let mut polled = wanted.map(|(fd, events)| libc::pollfd { fd, events, revents: 0 });
    let limit_ms = limit.as_micros().div_ceil(1000).try_into().ok()?;
    // SAFETY: the array has two entries.
    let count = unsafe { libc::poll(polled.as_mut_ptr(), 2, limit_ms) };
    (count >= 0).then(|| polled.map(|socket| socket.revents))
}

/// Returns the time of Python's `time.monotonic`.
pub fn monotonic_s() -> f64 {
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the pointer is that of `now`.
    unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC, &mut now) };
    now.tv_sec as f64 + now.tv_nsec as f64 / 1e9
}

/// Makes a socket readable only once it has this many bytes, or has ended.
pub fn set_low_water(socket: RawFd, bytes: usize) {
    set_option(socket, libc::SOL_SOCKET, libc::SO_RCVLOWAT, bytes as _);
}

/// Makes a TCP socket send only full segments, or lets it send what it has held back.
pub fn set_cork(socket: RawFd, is_on: bool) {
    set_option(socket, libc::IPPROTO_TCP, libc::TCP_CORK, is_on.into());
}

fn set_option(socket: RawFd, level: i32, name: i32, value: libc::c_int) {
    let (pointer, size) = ((&raw const value).cast(), size_of_val(&value) as _);
    // SAFETY: the pointer and the size are those of `value`.
    unsafe { libc::setsockopt(socket, level, name, pointer, size) };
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

/// Repeats a call that a signal has interrupted, and returns its count.
fn retrying(mut call: impl FnMut() -> isize) -> io::Result<usize> {
    loop {
        match usize::try_from(call()).map_err(|_| io::Error::last_os_error()) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

/// Waits until a socket has data or has ended. A limit of 0 means no limit.
pub fn await_readable(socket: RawFd, limit_ms: u64) -> io::Result<()> {
    let mut polled = libc::pollfd { fd: socket, events: libc::POLLIN, revents: 0 };
    let limit_ms = if limit_ms == 0 { -1 } else { limit_ms.try_into().unwrap_or(i32::MAX) };
    // SAFETY: the pointer is that of one entry.
    match retrying(|| unsafe { libc::poll(&mut polled, 1, limit_ms) } as isize)? {
        0 => Err(io::Error::from_raw_os_error(libc::ETIMEDOUT)),
        _ => Ok(()),
    }
}

/// Sends all of `data`. Each call waits at most for the socket's own timeout.
pub fn send_all(socket: RawFd, data: &[u8]) -> io::Result<()> {
    send_with(libc::MSG_NOSIGNAL, socket, data)
}

/// Works like `send_all`, but lets the kernel hold the data back for the bytes that follow.
pub fn send_more(socket: RawFd, data: &[u8]) -> io::Result<()> {
    send_with(libc::MSG_NOSIGNAL | libc::MSG_MORE, socket, data)
}

fn send_with(flags: i32, socket: RawFd, mut data: &[u8]) -> io::Result<()> {
    while !data.is_empty() {
        // SAFETY: the pointer and the length are those of one slice.
        let send = || unsafe { libc::send(socket, data.as_ptr().cast(), data.len(), flags) };
        data = &data[retrying(send)?..];
    }
    Ok(())
}

/// Sends up to `count` bytes of a file, and returns their number, which is 0 at the file's end.
pub fn send_file(socket: RawFd, file: RawFd, offset: usize, count: usize) -> io::Result<usize> {
    let mut offset = offset as libc::off_t;
    // SAFETY: the only pointer is that of `offset`.
    retrying(|| unsafe { libc::sendfile(socket, file, &mut offset, count) })
}

/// Sends two descriptors with one byte.
pub fn send_descriptors(socket: RawFd, descriptors: [RawFd; 2], mut byte: u8) -> io::Result<()> {
    let size = size_of_val(&descriptors) as u32;
    let mut control = [0u64; 4];
    let mut payload = libc::iovec { iov_base: (&raw mut byte).cast(), iov_len: 1 };
    // SAFETY: zeros are a valid msghdr. `control` is aligned and has room for a header and both
    // descriptors, and all that the message points to outlives the call.
    unsafe {
        let mut message: libc::msghdr = std::mem::zeroed();
        (message.msg_iov, message.msg_iovlen) = (&raw mut payload, 1);
        message.msg_control = control.as_mut_ptr().cast();
        message.msg_controllen = libc::CMSG_SPACE(size) as _;
        let header = libc::CMSG_FIRSTHDR(&message);
        ((*header).cmsg_level, (*header).cmsg_type) = (libc::SOL_SOCKET, libc::SCM_RIGHTS);
        (*header).cmsg_len = libc::CMSG_LEN(size) as _;
        libc::CMSG_DATA(header).cast::<[RawFd; 2]>().write_unaligned(descriptors);
        retrying(|| libc::sendmsg(socket, &message, libc::MSG_NOSIGNAL)).map(drop)
    }
}

/// Writes all parts, one after the other.
pub fn write_at(file: RawFd, mut parts: &mut [IoSlice], mut offset: usize) -> io::Result<()> {
    while !parts.is_empty() {
        let (first, number) = (parts.as_ptr().cast(), parts.len() as _);
        // SAFETY: an IoSlice has the layout of an iovec, and there are `number` of them.
        let count = retrying(|| unsafe { libc::pwritev(file, first, number, offset as _) })?;
        if count == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        IoSlice::advance_slices(&mut parts, count);
        offset += count;
    }
    Ok(())
}

/// Makes the content and the size of a file durable.
pub fn sync_file(file: RawFd) -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    retrying(|| unsafe { libc::fdatasync(file) } as isize).map(drop)
}

/// Starts writing the changed pages before `end` to the disk, or all of them if it is 0.
pub fn start_writeback(file: RawFd, end: usize) {
    // SAFETY: the call takes no pointers.
    unsafe { libc::sync_file_range(file, 0, end as _, libc::SYNC_FILE_RANGE_WRITE) };
}

/// Removes the pages before `end` from the page cache, if they have reached the disk.
pub fn drop_pages(file: RawFd, end: usize) {
    // SAFETY: the call takes no pointers.
    unsafe { libc::posix_fadvise(file, 0, end as _, libc::POSIX_FADV_DONTNEED) };
}

/// Starts reading a range into the page cache. Twin: `ReplicaFiles.read_ahead`.
pub fn read_ahead(file: RawFd, range: Range<usize>) {
    const STEP_BYTES: usize = 128 << 10;
    for at in range.clone().step_by(STEP_BYTES) {
        let count = STEP_BYTES.min(range.end - at);
        // SAFETY: the call takes no pointers.
        unsafe { libc::posix_fadvise(file, at as _, count as _, libc::POSIX_FADV_WILLNEED) };
    }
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
