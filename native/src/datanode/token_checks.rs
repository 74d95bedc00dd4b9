//! Recognises block tokens that allow an access. Python decides on all others, and words refusals.
//! Twin: `DataNodeKeys.check_access` in `security.tokens.block_keys`.

use std::collections::HashMap;

use hmac::{Hmac, KeyInit, Mac};
use pyo3::prelude::*;
use sha1::Sha1;

use crate::input::Input;

/// Longer identifiers are left to Python, which has the limit.
const IDENTIFIER_BYTES_MAX: usize = 4096;

/// The names and values of an enumeration.
type Names = Vec<(String, i32)>;

struct Identifier<'a> {
    expiry_ms: i64,
    key_id: i64,
    pool_id: &'a str,
    block_id: i64,
    modes: Vec<i32>,
    storage_types: Vec<i32>,
    storage_ids: Vec<&'a str>,
}

/// The access that a request needs.
pub struct Access<'a> {
    pub pool_id: &'a str,
    pub block_id: i64,
    pub mode: i32,
    pub storage_types: &'a [i32],
    pub storage_ids: &'a [String],
}

/// The keys of a DataNode at one moment.
#[pyclass(frozen)]
pub struct TokenChecks {
    keys: HashMap<(String, i64), Hmac<Sha1>>,
    modes: Names,
    storage_types: Names,
}

#[pymethods]
impl TokenChecks {
    /// Takes the secrets of the keys for SHA-1, by block pool and key id.
    #[new]
    fn new(secrets: HashMap<(String, i64), Vec<u8>>, modes: Names, storage_types: Names) -> Self {
        let mac = |secret: &[u8]| Hmac::new_from_slice(secret).expect("HMAC takes any key");
        let keys = secrets.into_iter().map(|(name, secret)| (name, mac(&secret))).collect();
        Self { keys, modes, storage_types }
    }
}

impl TokenChecks {
    pub fn allow(&self, identifier: &[u8], password: &[u8], access: &Access, now_ms: i64) -> bool {
        let Some(content) = self.decode(identifier) else { return false };
        let Some(key) = self.keys.get(&(content.pool_id.into(), content.key_id)) else {
            return false;
        };
        let ids: Vec<&str> =
            access.storage_ids.iter().map(|id| &**id).filter(|id| !id.is_empty()).collect();
        key.clone().chain_update(identifier).verify_slice(password).is_ok()
            && now_ms <= content.expiry_ms
            && (content.pool_id, content.block_id) == (access.pool_id, access.block_id)
            && content.modes.contains(&access.mode)
            && covers(&content.storage_types, access.storage_types)
            && covers(&content.storage_ids, &ids)
    }

    /// Reads the legacy encoding, which is the default, and begins with a negative byte.
    fn decode<'a>(&self, identifier: &'a [u8]) -> Option<Identifier<'a>> {
        if identifier.len() > IDENTIFIER_BYTES_MAX || *identifier.first()? < 128 {
            return None;
        }
        let input = &mut Input(identifier);
        let (expiry_ms, key_id, _user) = (vlong(input)?, vlong(input)?, string(input)?);
        Some(Identifier {
            expiry_ms,
            key_id,
            pool_id: string(input)?,
            block_id: vlong(input)?,
            modes: list(input, |input| value(input, &self.modes))?,
            storage_types: list(input, |input| value(input, &self.storage_types))?,
            storage_ids: list(input, string)?,
        })
    }
}

/// Returns whether each storage is allowed as often as it is requested. An empty list allows all.
fn covers<T: PartialEq>(allowed: &[T], requested: &[T]) -> bool {
    let count = |all: &[T], one| all.iter().filter(|&other| other == one).count();
    allowed.is_empty() || requested.iter().all(|one| count(requested, one) <= count(allowed, one))
}

/// Twin: `wire.writables.read_vlong`.
fn vlong(input: &mut Input) -> Option<i64> {
    let first = input.u8()? as i8;
    if first >= -112 {
        return Some(first.into());
    }
    let is_negative = first < -120;
    let bytes = input.take((if is_negative { -120 } else { -112 } - first) as usize)?;
    let magnitude = bytes.iter().fold(0, |sum, &byte| sum << 8 | u64::from(byte));
    i64::try_from(magnitude).ok().map(|value| if is_negative { !value } else { value })
}

fn string<'a>(input: &mut Input<'a>) -> Option<&'a str> {
    let size = input.u32()? as usize;
    std::str::from_utf8(input.take(size)?).ok()
}

fn value(input: &mut Input, names: &Names) -> Option<i32> {
    let size = vlong(input)?.try_into().ok()?;
    let text = input.take(size)?;
    names.iter().find(|(name, _)| name.as_bytes() == text).map(|&(_, value)| value)
}

fn list<'a, T>(
    input: &mut Input<'a>,
    read: impl Fn(&mut Input<'a>) -> Option<T>,
) -> Option<Vec<T>> {
    (0..u8::try_from(vlong(input)?).ok()?).map(|_| read(input)).collect()
}
