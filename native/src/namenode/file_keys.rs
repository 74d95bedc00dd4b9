//! Writes the encrypted keys of files into replies and edits. Twin: `namespace.checks.zones`.

use std::cell::OnceCell;

use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyBytes, PyTuple};

use crate::input::Input;
use crate::namenode::tree::{Row, Tree};
use crate::objects::{Object, Slots, attr};
use crate::outcome::{Outcome, present, require};
use crate::output::Output;

/// The field of HdfsFileStatusProto that has the key.
pub const STATUS_FIELD: u8 = 15;
const XATTR_RAW: u8 = 4;
const KEY_XATTR: &str = "hdfs.crypto.file.encryption.info";

/// An encryption zone.
pub struct Zone {
    /// The fields of FileEncryptionInfoProto that all files of the zone share.
    fields: Vec<u8>,
    /// The namespace and the name of the first key's xattr. Most files share these two objects.
    key_name: OnceCell<[Py<PyAny>; 2]>,
}

impl Zone {
    pub fn of(zone: &Object) -> PyResult<Self> {
        let mut fields = Vec::with_capacity(64);
        fields.number(1, attr!(zone.suite).extract()?);
        fields.number(2, attr!(zone.cryptoProtocolVersion).extract()?);
        fields.bytes(5, attr!(zone.keyName).extract::<&str>()?.as_bytes());
        Ok(Self { fields, key_name: OnceCell::new() })
    }

    /// Writes the key of a file as a field, if the file has one. Declines a malformed key.
    pub fn write_key(&self, out: &mut Vec<u8>, field: u8, tree: &Tree, file: Row) -> Outcome {
        let Some(xattrs) = tree.xattrs.get(file)? else { return Ok(()) };
        if let Ok(key) = xattrs.cast_exact::<PyBytes>() {
            return self.write_info(out, field, key.as_bytes());
        }
        let slots = xattr_slots(xattrs.py())?;
        for xattr in xattrs.cast_exact::<PyTuple>()?.iter_borrowed() {
            let [namespace, name, value] = present(slots.read(&xattr))?;
            if self.is_key(&namespace, &name) {
                let value = present(value.cast_exact::<PyBytes>().ok())?;
                return self.write_info(out, field, value.as_bytes());
            }
        }
        Ok(())
    }

    #[inline]
    fn is_key(&self, namespace: &Object, name: &Object) -> bool {
        if self.key_name.get().is_some_and(|known| known[0].is(namespace) && known[1].is(name)) {
            return true;
        }
        let is_key = namespace.extract::<u8>().is_ok_and(|namespace| namespace == XATTR_RAW)
            && name.extract::<&str>().is_ok_and(|name| name == KEY_XATTR);
        if is_key {
            self.key_name.get_or_init(|| [namespace, name].map(|part| part.clone().unbind()));
        }
        is_key
    }

    /// Writes a PerFileEncryptionInfoProto as a FileEncryptionInfoProto, whose fields have other
    /// numbers.
    #[inline]
    fn write_info(&self, out: &mut Vec<u8>, field: u8, stored: &[u8]) -> Outcome {
        let iv = present(field_end(stored, 0, 1))?;
        let version = present(field_end(stored, iv, 2))?;
        require(field_end(stored, version, 3) == Some(stored.len()))?;
        let text = &stored[version + 2..];
        require(text.is_ascii() || std::str::from_utf8(text).is_ok())?;
        out.push(tag(field));
        out.varint((self.fields.len() + stored.len()) as u64);
        out.extend_from_slice(&self.fields);
        let start = out.len();
        out.extend_from_slice(stored);
        (out[start], out[start + iv], out[start + version]) = (tag(3), tag(4), tag(6));
        Ok(())
    }
}

/// The key of a new file.
pub struct NewKey<'py> {
    /// The file's entry for `Namespace.xattrs`.
    pub xattrs: Object<'py>,
    /// The same xattrs as a field of an edit. Twin: `editlog.fields.write_xattr_list`.
    pub logged: Vec<u8>,
    /// The key as a field of the file's status.
    pub info: Vec<u8>,
}

impl<'py> NewKey<'py> {
    /// Takes a key out of the stock with `Writing.take_key`. Declines if the stock is empty, or if
    /// the client supports none of the zone's protocol versions.
    pub fn take(take_key: &Object<'py>, zone: &Object<'py>, versions: &[i32]) -> Outcome<Self> {
        let xattr: Object = present(take_key.call1((zone, versions))?.extract()?)?;
        Self::of(zone, attr!(xattr.value).cast_into()?)
    }

    /// Reads the xattrs of an edit. Declines unless they consist of a key.
    pub fn from_edit(zone: &Object<'py>, field: &[u8]) -> Outcome<Self> {
        let value = || {
            let mut input = Input(Input(field).delimited()?);
            input.expect(&[tag(2)])?;
            input = Input(input.delimited()?);
            input.take(KEY_XATTR.len() + 5)?; // The comparison below checks the name and the tags.
            input.delimited()
        };
        let key = Self::of(zone, PyBytes::new(zone.py(), present(value())?))?;
        require(key.logged == field)?;
        Ok(key)
    }

    fn of(zone: &Object<'py>, value: Bound<'py, PyBytes>) -> Outcome<Self> {
        let (mut logged, mut info) = (Vec::with_capacity(128), Vec::with_capacity(128));
        Zone::of(zone)?.write_info(&mut info, STATUS_FIELD, value.as_bytes())?;
        logged.delimited(|list| {
            list.message(2, |out| {
                out.number(1, XATTR_RAW.into());
                out.bytes(2, KEY_XATTR.as_bytes());
                out.bytes(3, value.as_bytes());
            })
        });
        Ok(Self { xattrs: value.into_any(), logged, info })
    }
}

/// Returns the fields of `editlog.ops.XAttr`, which a listing reads for each of its files.
fn xattr_slots(py: Python) -> PyResult<&'static Slots<3>> {
    static SLOTS: PyOnceLock<Slots<3>> = PyOnceLock::new();
    SLOTS.get_or_try_init(py, || {
        let class = py.import("hdfsd.journal.editlog.ops")?.getattr("XAttr")?.cast_into()?;
        Slots::of(class, [c"namespace", c"name", c"value"])
    })
}

/// Returns the end of the field that begins at `start`, if it has this number and fewer than 128
/// bytes. The end may lie beyond the message.
fn field_end(message: &[u8], start: usize, field: u8) -> Option<usize> {
    let &[first, size] = message.get(start..)?.first_chunk()?;
    (first == tag(field) && size < 0x80).then_some(start + 2 + usize::from(size))
}

/// Returns the tag of a field that has a length and a number below 16.
fn tag(field: u8) -> u8 {
    field << 3 | 2
}
