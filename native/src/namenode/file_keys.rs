//! Writes the encrypted keys of files into replies. Twin: `namespace.checks.zones`.

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyTuple};

use crate::namenode::tree::{Row, Tree};
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, present, require};
use crate::output::Output;

const XATTR_RAW: u8 = 4;
const KEY_XATTR: &str = "hdfs.crypto.file.encryption.info";

/// An encryption zone, as the fields of FileEncryptionInfoProto that all its files share.
pub struct Zone(Vec<u8>);

impl Zone {
    pub fn of(zone: &Object) -> PyResult<Self> {
        let mut fields = Vec::with_capacity(64);
        fields.number(1, attr!(zone.suite).extract()?);
        fields.number(2, attr!(zone.cryptoProtocolVersion).extract()?);
        fields.bytes(5, attr!(zone.keyName).extract::<&str>()?.as_bytes());
        Ok(Self(fields))
    }

    /// Writes the key of a file as a field, if the file has one. Declines a malformed key.
    pub fn write_key(&self, out: &mut Vec<u8>, field: u64, tree: &Tree, file: Row) -> Outcome {
        let Some(xattrs) = tree.xattrs.get(file)? else { return Ok(()) };
        for xattr in xattrs.cast::<PyTuple>()?.iter_borrowed() {
            if attr!(xattr.namespace).extract::<u8>()? == XATTR_RAW
                && attr!(xattr.name).extract::<&str>().is_ok_and(|name| name == KEY_XATTR)
            {
                let value = present(attr!(xattr.value).cast_into::<PyBytes>().ok())?;
                return out.message(field, |out| self.write_info(out, value.as_bytes()));
            }
        }
        Ok(())
    }

    /// Converts a PerFileEncryptionInfoProto to the fields of a FileEncryptionInfoProto.
    fn write_info(&self, out: &mut Vec<u8>, mut stored: &[u8]) -> Outcome {
        out.extend_from_slice(&self.0);
        out.bytes(3, present(take_field(&mut stored, 1))?);
        out.bytes(4, present(take_field(&mut stored, 2))?);
        let version = present(take_field(&mut stored, 3))?;
        out.bytes(6, version);
        require(stored.is_empty() && std::str::from_utf8(version).is_ok())
    }
}

/// Takes a field of fewer than 128 bytes from the start of a message.
fn take_field<'a>(message: &mut &'a [u8], field: u8) -> Option<&'a [u8]> {
    let (&size, rest) = message.strip_prefix(&[field << 3 | 2])?.split_first()?;
    let (value, rest) = rest.split_at_checked(size.into()).filter(|_| size < 0x80)?;
    *message = rest;
    Some(value)
}
