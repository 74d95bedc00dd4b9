//! Leaves a mark in the name directories when a panic or a fault ends the process, because Python
//! sees no exception then. Twin: `daemons.namenode.crashes`.

use std::ffi::{CString, c_int, c_void};
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::{mem, ptr};

use pyo3::prelude::*;

/// The signals that end a process after a bug, each with the text of its mark.
const SIGNALS: [(c_int, &str); 5] = [
    (libc::SIGABRT, "native code has aborted the process\n"),
    (libc::SIGSEGV, "SIGSEGV in native code\n"),
    (libc::SIGBUS, "SIGBUS in native code\n"),
    (libc::SIGILL, "SIGILL in native code\n"),
    (libc::SIGFPE, "SIGFPE in native code\n"),
];
/// How long a disk that hangs may delay the end of the process.
const PATIENCE_S: u32 = 2;

struct Marks {
    paths: Vec<CString>,
    /// The process that wants the marks. The children that it forks inherit the handler.
    pid: libc::pid_t,
    /// The former action of each signal, such as that of Python's `faulthandler`.
    former: [libc::sigaction; SIGNALS.len()],
}

static MARKS: OnceLock<Marks> = OnceLock::new();

/// Makes a crash of this process write these files. Only the first call has an effect.
#[pyfunction]
pub fn mark_crashes(paths: Vec<PathBuf>) {
    MARKS.get_or_init(|| {
        let paths = paths.into_iter().map(|path| CString::new(path.into_os_string().into_vec()));
        // SAFETY: zeros are a valid `sigaction`, and the pointers are those of local values.
        unsafe {
            let mut action: libc::sigaction = mem::zeroed();
            action.sa_sigaction = on_signal as *const () as usize;
            action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
            let former = SIGNALS.map(|(signal, _)| {
                let mut former = mem::zeroed();
                libc::sigaction(signal, &action, &mut former);
                former
            });
            Marks { paths: paths.flatten().collect(), pid: libc::getpid(), former }
        }
    });
}

/// Writes the marks unless another process has sent the signal, and then passes the signal on.
extern "C" fn on_signal(signal: c_int, info: *mut libc::siginfo_t, _: *mut c_void) {
    let index = SIGNALS.iter().position(|(one, _)| *one == signal);
    // SAFETY: the kernel provides `info`, and all these calls are allowed in a signal handler.
    unsafe {
        libc::signal(signal, libc::SIG_DFL);
        if let (Some(marks), Some(index)) = (MARKS.get(), index) {
            let is_own = (*info).si_code > 0 || (*info).si_pid() == marks.pid;
            if is_own && libc::getpid() == marks.pid {
                libc::alarm(PATIENCE_S);
                marks.paths.iter().for_each(|path| write_mark(path, SIGNALS[index].1));
            }
            libc::sigaction(signal, &marks.former[index], ptr::null_mut());
        }
        libc::raise(signal);
    }
}

fn write_mark(path: &CString, text: &str) {
    let flags = libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC | libc::O_CLOEXEC;
    // SAFETY: the pointers are those of `path` and `text`, and the descriptor is new.
    unsafe {
        let file = libc::open(path.as_ptr(), flags, 0o644);
        if file >= 0 {
            libc::write(file, text.as_ptr().cast(), text.len());
            libc::close(file);
        }
    }
}
