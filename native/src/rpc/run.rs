//! Answers consecutive calls of one method (`rpc.runs`). Twin: the dispatch in `rpc.server`.

use std::cell::RefCell;

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyList};

use crate::namenode::edits::CallId;
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, attempted, present, require};
use crate::output::Output;
use crate::rpc::audit::{Audit, Lines};

const SUCCESS: i64 = 0;
const IPC_VERSION: i64 = 9;

type Bytes<'py> = Bound<'py, PyBytes>;
/// The fields of `rpc.connection.Request`.
type Request<'py> = (i32, Bytes<'py>, i32, Option<i64>, Bytes<'py>, Bytes<'py>, Object<'py>);
/// The number of answered calls, and the frames of their replies.
pub type Answered<'py> = (usize, Bytes<'py>);

/// The values of `rpc.runs.Run`.
#[derive(FromPyObject)]
pub struct Run<'py> {
    events: Bound<'py, PyList>,
    start: usize,
    header: Bytes<'py>,
    retried: Bound<'py, PyDict>,
    pub state_id: Option<i64>,
    bytes_max: usize,
    audit: Option<Audit<'py>>,
    senders: Option<Bound<'py, PyList>>,
}

pub struct Call<'a> {
    pub id: CallId<'a>,
    /// Python's `Caller`, if the run is shared by several connections.
    pub caller: Option<&'a Py<PyAny>>,
    retry_count: i32,
    pub state_id: Option<i64>,
    pub parameter: &'a [u8],
    pub context: &'a [u8],
    audit: Option<&'a dyn Notes>,
}

/// What a handler reports for the audit log. This trait keeps Python's lifetimes out of `Call`.
trait Notes {
    fn path(&self, path: &str);
    fn rename(&self, options: &str, source: &str, target: &str);
    fn permission(&self, user: &str, group: &str, mode: u16);
}

impl Notes for RefCell<Lines<'_, '_>> {
    fn path(&self, path: &str) {
        self.borrow_mut().begin(path);
    }

    fn rename(&self, options: &str, source: &str, target: &str) {
        self.borrow_mut().begin_rename(options, source, target);
    }

    fn permission(&self, user: &str, group: &str, mode: u16) {
        self.borrow_mut().add_permission(user, group, mode);
    }
}

pub trait Handler {
    /// Writes the fields of the response.
    fn handle(&mut self, call: &Call, response: &mut Vec<u8>) -> Outcome;

    /// Returns the last transaction that this handler has logged.
    fn logged_txid(&self) -> Option<i64> {
        None
    }
}

impl<'py> Run<'py> {
    /// Answers calls up to the first one that is declined.
    pub fn answer(&self, handler: &mut impl Handler) -> PyResult<Answered<'py>> {
        let (mut replies, mut response) = (Vec::with_capacity(1024), Vec::with_capacity(1024));
        let count = self.each_call(|call| {
            response.clear();
            handler.handle(call, &mut response)?;
            let state_id = self.state_id.map(|before| handler.logged_txid().unwrap_or(before));
            Ok(write_frame(&mut replies, |out| {
                call.write_header(out, state_id);
                out.varint(response.len() as u64);
                out.extend_from_slice(&response);
            }))
        })?;
        Ok((count, PyBytes::new(self.events.py(), &replies)))
    }

    /// Passes each call to `serve`, which returns the size of its reply. Returns the number of
    /// calls that were served.
    pub fn each_call(&self, mut serve: impl FnMut(&Call) -> Outcome<usize>) -> PyResult<usize> {
        let (mut index, mut bytes) = (self.start, 0);
        let calls = self.events.len().saturating_sub(index);
        let lines = self.audit.as_ref().map(|audit| RefCell::new(Lines::new(audit, calls)));
        while index < self.events.len() && bytes < self.bytes_max {
            let Some(request) = attempted(self.request(index))? else { break };
            let (number, client, retry_count, state_id, _, parameter, context) = request;
            let id = CallId { client: client.as_bytes(), number };
            let caller = self.own_caller(index)?;
            if let (Some(lines), Some(caller)) = (&lines, &caller) {
                lines.borrow_mut().set_caller(caller.clone())?;
            }
            let caller = caller.as_ref().map(Bound::as_unbound);
            let audit = lines.as_ref().map(|lines| lines as &dyn Notes);
            let (parameter, text) = (parameter.as_bytes(), context.cast::<PyBytes>()?.as_bytes());
            let call = Call { id, caller, retry_count, state_id, parameter, context: text, audit };
            let Some(size) = attempted(serve(&call))? else { break };
            if let Some(lines) = &lines {
                lines.borrow_mut().finish(context)?;
            }
            (index, bytes) = (index + 1, bytes + size);
        }
        if let Some(lines) = lines {
            lines.into_inner().write()?;
        }
        Ok(index - self.start)
    }

    /// Returns the address of the call's client, if the run is shared by several connections.
    pub fn own_address(&self, call: &Call) -> PyResult<Option<Object<'py>>> {
        let Some(caller) = call.caller else { return Ok(None) };
        let caller = caller.bind(self.events.py());
        Ok(Some(attr!(caller.address)))
    }

    fn own_caller(&self, index: usize) -> PyResult<Option<Object<'py>>> {
        let Some(senders) = &self.senders else { return Ok(None) };
        let sender = senders.get_item(index)?;
        Ok(Some(attr!(sender.caller)))
    }

    /// Returns the request at `index`. Declines other events, other methods, and all attempts of a
    /// call that was retried.
    fn request(&self, index: usize) -> Outcome<Request<'py>> {
        let request: Request = present(self.events.get_item(index)?.extract().ok())?;
        let (number, client, retry_count, _, header, ..) = &request;
        require(header.is(&self.header) || header.as_bytes() == self.header.as_bytes())?;
        require(*retry_count <= 0)?;
        require(self.retried.is_empty() || !self.retried.contains((client, number))?)?;
        Ok(request)
    }
}

impl Call<'_> {
    /// Begins the call's line in the audit log. The handler of a logged method calls this once.
    pub fn audit_path(&self, path: &str) {
        if let Some(audit) = self.audit {
            audit.path(path);
        }
    }

    /// Begins the line of a rename, in place of `audit_path`.
    pub fn audit_rename(&self, options: &str, source: &str, target: &str) {
        if let Some(audit) = self.audit {
            audit.rename(options, source, target);
        }
    }

    /// Adds the owner, group and mode of the call's inode to that line.
    pub fn audit_permission(&self, user: &str, group: &str, mode: u16) {
        if let Some(audit) = self.audit {
            audit.permission(user, group, mode);
        }
    }

    /// Writes the header of the call's reply. Twin: `rpc.frames.success_frame`.
    pub fn write_header(&self, out: &mut Vec<u8>, state_id: Option<i64>) {
        let zigzag = (self.retry_count << 1) ^ (self.retry_count >> 31);
        out.delimited(|header| {
            header.number(1, self.id.number.into());
            header.number(2, SUCCESS);
            header.number(3, IPC_VERSION);
            header.bytes(7, self.id.client);
            header.number(8, (zigzag as u32).into());
            if let Some(state_id) = state_id {
                header.number(9, state_id);
            }
        });
    }
}

/// Puts a length before what `write` adds, and returns that length.
pub fn write_frame(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) -> usize {
    let start = out.len();
    out.extend([0; 4]);
    write(out);
    let size = out.len() - start - 4;
    out[start..start + 4].copy_from_slice(&(size as u32).to_be_bytes());
    size
}
