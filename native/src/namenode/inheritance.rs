//! Gives new inodes their modes and ACLs. `namespace.mutate.names.inherit` applies default ACLs.

use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;

use crate::namenode::editor::Editor;
use crate::namenode::edits::NO_ACL;
use crate::namenode::tree::Row;
use crate::objects::{Object, call};
use crate::outcome::{Outcome, present};

/// The bits that the owner gets on missing ancestors.
const USER_WRITE_EXECUTE: u16 = 0o300;

/// The mode of a new inode with and without the client's umask.
#[derive(Clone, Copy)]
pub struct Modes {
    pub masked: u16,
    pub unmasked: Option<u32>,
}

impl Modes {
    /// Returns the modes of missing ancestors, which their owner must be able to use.
    pub fn for_parents(self) -> Self {
        Self { masked: self.masked & 0o777 | USER_WRITE_EXECUTE, ..self }
    }
}

pub struct Inherited {
    pub mode: u16,
    acl: Option<PyBackedBytes>,
}

impl Inherited {
    /// Returns the ACL as a field of an edit.
    pub fn acl(&self) -> &[u8] {
        self.acl.as_deref().unwrap_or(NO_ACL)
    }
}

/// Returns the permissions of new inodes, of which the first is in `directory` and each further one
/// is inside the previous one. `wanted` has the modes of each, and whether it is a directory.
pub fn inherit(
    editor: &Editor,
    directory: Row,
    wanted: impl Iterator<Item = (Modes, bool)>,
) -> Outcome<Vec<Inherited>> {
    let (ns, mut above) = (&editor.tree.namespace, editor.tree.acls.get(directory)?);
    let next = |(Modes { masked, unmasked }, is_directory)| {
        let Some(parent) = &above else { return Ok(Inherited { mode: masked, acl: None }) };
        let found = call!(editor.rules, inherited_acl(ns, parent, masked, unmasked, is_directory));
        let (mode, acl, stored): (_, _, Object) = present(found.extract()?)?;
        above = Some(stored);
        Ok(Inherited { mode, acl })
    };
    wanted.map(next).collect()
}
