//! Signs block tokens. Twin: `security.tokens.block_keys.Template`.

use std::sync::Arc;

use hashbrown::HashMap;
use hmac::{Hmac, KeyInit, Mac};
use pyo3::prelude::*;
use sha1::Sha1;

use crate::objects::{Object, attr};
use crate::outcome::{Outcome, present};
use crate::output::Output;
use crate::rpc::run::Call;

const KIND: &[u8] = b"HDFS_BLOCK_TOKEN";
/// An estimate of a token's encoded size without the head and the tail of its identifier.
const TOKEN_BYTES: usize = 56;

/// The tokens of one user, whose identifiers differ only by the block id between `head` and `tail`.
pub struct Template {
    mac: Hmac<Sha1>,
    head: Vec<u8>,
    tail: Vec<u8>,
    protobuf: bool,
}

/// The templates of the users of one run.
pub struct Signers<'py> {
    /// Python's template for the first caller, and the function that returns that of a user.
    first: Object<'py>,
    of_user: Object<'py>,
    /// The template of each user. A run of one connection has only the key `None`.
    known: HashMap<Option<String>, Arc<Template>>,
}

impl<'py> Signers<'py> {
    pub fn new(first: Object<'py>, of_user: Object<'py>) -> Self {
        Self { first, of_user, known: HashMap::new() }
    }

    /// Returns the template of the user who makes a call.
    pub fn of(&mut self, call: &Call) -> Outcome<Arc<Template>> {
        let user = match call.caller.map(|caller| caller.bind(self.first.py())) {
            Some(caller) => Some(present(attr!(caller.user).extract().ok())?),
            None => None,
        };
        if let Some(known) = self.known.get(&user) {
            return Ok(known.clone());
        }
        let own = user.as_ref().map(|user| self.of_user.call1((user,))).transpose()?;
        let template = Arc::new(Template::of(own.as_ref().unwrap_or(&self.first))?);
        self.known.insert(user, template.clone());
        Ok(template)
    }
}

impl Template {
    fn of(template: &Object) -> PyResult<Self> {
        let secret = attr!(template.key.secret);
        Ok(Self {
            mac: Hmac::new_from_slice(secret.extract()?).expect("HMAC takes keys of any length"),
            head: attr!(template.head).extract::<&[u8]>()?.to_vec(),
            tail: attr!(template.tail).extract::<&[u8]>()?.to_vec(),
            protobuf: attr!(template.protobuf).extract()?,
        })
    }

    pub fn size(&self) -> usize {
        TOKEN_BYTES + self.head.len() + self.tail.len()
    }

    /// Writes the fields of a TokenProto.
    pub fn write(&self, out: &mut Vec<u8>, block_id: i64) {
        let password = out.message(1, |out| {
            let start = out.len();
            out.extend_from_slice(&self.head);
            if self.protobuf {
                out.varint(block_id as u64);
            } else {
                write_vlong(out, block_id);
            }
            out.extend_from_slice(&self.tail);
            self.mac.clone().chain_update(&out[start..]).finalize().into_bytes()
        });
        out.bytes(2, &password);
        out.bytes(3, KIND);
        out.bytes(4, b"");
    }
}

/// Twin: `wire.writables.write_vlong`.
fn write_vlong(out: &mut Vec<u8>, value: i64) {
    if (-112..=127).contains(&value) {
        return out.push(value as u8);
    }
    let (base, magnitude) = if value < 0 { (136, !value) } else { (144, value) };
    let size = 8 - magnitude.leading_zeros() as usize / 8;
    out.push(base - size as u8);
    out.extend_from_slice(&magnitude.to_be_bytes()[8 - size..]);
}
