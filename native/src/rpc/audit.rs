//! Writes the audit log's lines for the calls of a run. Twin: `namenode.calls.audit_lines`.

use std::io::Write;

use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;
use pyo3::types::PyBytes;

use crate::objects::Object;

const LINE_BYTES: usize = 192;
/// The number of characters after which a name is cut.
const NAME_CHARS_MAX: usize = 1024;
const STICKY: u16 = 0o1000;

/// The values of `rpc.runs.RunAudit`.
#[derive(FromPyObject)]
pub struct Audit<'py>(PyBackedStr, Object<'py>, Object<'py>, Object<'py>);

/// The lines of a run. The last one is unfinished while its call may still be declined.
pub struct Lines<'a, 'py> {
    head: Vec<u8>,
    tails: Object<'py>,
    parts_of: &'a Object<'py>,
    write: &'a Object<'py>,
    last_tail: Option<(Object<'py>, PyBackedStr)>,
    text: Vec<u8>,
    finished: usize,
    has_permission: bool,
}

impl<'a, 'py> Lines<'a, 'py> {
    pub fn new(Audit(head, tails, parts_of, write): &'a Audit<'py>, calls: usize) -> Self {
        let (head, tails) = (head.as_bytes().to_vec(), tails.clone());
        let text = Vec::with_capacity(calls.min(64) * LINE_BYTES);
        Self {
            head,
            tails,
            parts_of,
            write,
            last_tail: None,
            text,
            finished: 0,
            has_permission: false,
        }
    }

    /// Makes the next lines show this caller.
    pub fn set_caller(&mut self, caller: Object<'py>) -> PyResult<()> {
        let (head, tails): (PyBackedStr, _) = self.parts_of.call1((caller,))?.extract()?;
        head.as_bytes().clone_into(&mut self.head);
        (self.tails, self.last_tail) = (tails, None);
        Ok(())
    }

    pub fn begin(&mut self, path: &str) {
        self.text.extend_from_slice(&self.head);
        write_escaped(&mut self.text, path);
        self.text.extend_from_slice(b"\tdst=null\tperm=");
        self.has_permission = false;
    }

    /// Begins the line of a rename. `options` follows the command.
    pub fn begin_rename(&mut self, options: &str, source: &str, target: &str) {
        let (command, label) = self.head.split_at(self.head.len() - b"\tsrc=".len());
        self.text.extend([command, options.as_bytes(), label].concat());
        write_escaped(&mut self.text, source);
        self.text.extend_from_slice(b"\tdst=");
        write_escaped(&mut self.text, target);
        self.text.extend_from_slice(b"\tperm=");
        self.has_permission = false;
    }

    pub fn add_permission(&mut self, user: &str, group: &str, mode: u16) {
        for name in [user, group] {
            write_name(&mut self.text, name);
            self.text.push(b':');
        }
        let mut letters = *b"rwxrwxrwx";
        for (index, letter) in letters.iter_mut().enumerate() {
            if mode & (0o400 >> index) == 0 {
                *letter = b'-';
            }
        }
        if mode & STICKY != 0 {
            letters[8] = if mode & 1 == 0 { b'T' } else { b't' };
        }
        self.text.extend_from_slice(&letters);
        self.has_permission = true;
    }

    /// Finishes the line of a call that was served.
    pub fn finish(&mut self, context: Object<'py>) -> PyResult<()> {
        if !self.has_permission {
            self.text.extend_from_slice(b"null");
        }
        let tail = match &mut self.last_tail {
            Some((last, tail)) if last.is(&context) => tail,
            other => {
                let tail = self.tails.get_item(&context)?.extract()?;
                &mut other.insert((context, tail)).1
            }
        };
        self.text.extend_from_slice(tail.as_bytes());
        self.finished = self.text.len();
        Ok(())
    }

    /// Passes the finished lines to the log.
    pub fn write(self) -> PyResult<()> {
        if self.finished > 0 {
            self.write.call1((PyBytes::new(self.write.py(), &self.text[..self.finished]),))?;
        }
        Ok(())
    }
}

/// Writes a path. The extension declines paths that are so long that Python would cut them.
fn write_escaped(out: &mut Vec<u8>, text: &str) {
    let is_plain = |byte: u8| (b' '..=0x7f).contains(&byte) & (byte != b'"') & (byte != b'\\');
    // A fold has no branch for each byte, so the compiler can use vector instructions.
    if text.bytes().fold(true, |all, byte| all & is_plain(byte)) {
        return out.extend_from_slice(text.as_bytes());
    }
    for character in text.chars() {
        match character {
            '"' | '\\' => out.extend([b'\\', character as u8]),
            '\u{8}' => out.extend(b"\\b"),
            '\t' => out.extend(b"\\t"),
            '\n' => out.extend(b"\\n"),
            '\u{c}' => out.extend(b"\\f"),
            '\r' => out.extend(b"\\r"),
            ' '..='\u{7f}' => out.push(character as u8),
            _ => write_code(out, character),
        }
    }
}

fn write_name(out: &mut Vec<u8>, name: &str) {
    let cut = (name.len() > NAME_CHARS_MAX).then(|| name.char_indices().nth(NAME_CHARS_MAX));
    let (name, rest) = cut.flatten().map_or((name, ""), |(end, _)| (&name[..end], "..."));
    for (index, character) in name.char_indices() {
        match character {
            '(' if name[index..].starts_with("(auth:") => write_code(out, character),
            ' '..='~' => out.push(character as u8),
            '\0'..='\u{9f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
                write_code(out, character);
            }
            _ => out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    out.extend_from_slice(rest.as_bytes());
}

fn write_code(out: &mut Vec<u8>, character: char) {
    for unit in character.encode_utf16(&mut [0; 2]) {
        _ = write!(out, "\\u{unit:04X}"); // Writing to a vector can't fail.
    }
}
