//! Checks a caller's access to an inode. `namespace.checks.permission` has the rules for modes and
//! ACLs, and this module only remembers their results.

use std::sync::{LazyLock, Mutex};

use hashbrown::{HashMap, HashSet};
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;

use crate::column::Column;
use crate::namenode::tree::{DIRECTORY, Row, RowValues, SideTable, Tree};
use crate::objects::{Object, attr, call};
use crate::outcome::{Outcome, present, require};
use crate::rpc::run::Call;

pub const READ: u16 = 4;
pub const WRITE: u16 = 2;
pub const EXECUTE: u16 = 1;
const STICKY: u16 = 0o1000;
/// The number of remembered decisions at which all are forgotten. They take about 4 MiB.
const DECISIONS_MAX: usize = 50_000;

/// One result of Python's `Principal.granted`.
struct Decision {
    granted: u8,
    /// These objects are kept alive, so that no others can get their addresses.
    _arguments: [Py<PyAny>; 3],
}

/// The decisions by the addresses of a principal, a permission and an ACL. None can become outdated,
/// because these objects never change: a user with new groups gets a new principal.
static DECISIONS: LazyLock<Mutex<HashMap<[usize; 3], Decision>>> = LazyLock::new(Mutex::default);

/// The user who makes the present call of a run.
pub struct Principal<'py> {
    pub user: PyBackedStr,
    /// Python's `Principal`, which has the rarely needed attributes.
    pub object: Object<'py>,
    is_unrestricted: bool,
    /// The function that returns the principal of another caller.
    principal_of: Object<'py>,
}

/// Converts `namenode.calls.native_calls.Who`.
impl<'py> FromPyObject<'_, 'py> for Principal<'py> {
    type Error = PyErr;

    fn extract(who: Borrowed<'_, 'py, PyAny>) -> PyResult<Self> {
        let (object, principal_of) = who.extract()?;
        Self::of(object, principal_of)
    }
}

impl<'py> Principal<'py> {
    fn of(object: Object<'py>, principal_of: Object<'py>) -> PyResult<Self> {
        let user = attr!(object.user).extract()?;
        let is_unrestricted = attr!(object.is_unrestricted).extract()?;
        Ok(Self { user, object, is_unrestricted, principal_of })
    }

    /// Switches to the user of a call. Every handler must do that before its first check. Declines
    /// a user whose groups are not known.
    pub fn switch_to(&mut self, call: &Call) -> Outcome {
        if let Some(caller) = call.caller {
            let object = present(self.principal_of.call1((caller,)).ok())?;
            if !object.is(&self.object) {
                *self = Self::of(object, self.principal_of.clone())?;
            }
        }
        Ok(())
    }

    pub fn check(&self, tree: &mut Tree, row: Row, bits: u16) -> Outcome {
        require(self.is_unrestricted || self.granted(tree, row)? >> bits & 1 == 1)
    }

    fn granted(&self, tree: &Tree, row: Row) -> PyResult<u8> {
        let ns = &tree.namespace;
        let permission = attr!(ns.permissions).get_item(tree.perms.get(row))?.unbind();
        let acl = tree.acls.get(row)?.map_or_else(|| ns.py().None(), Bound::unbind);
        let key = [self.object.as_ptr(), permission.as_ptr(), acl.as_ptr()].map(|at| at as usize);
        if let Some(known) = DECISIONS.lock().unwrap().get(&key) {
            return Ok(known.granted);
        }
        let granted = call!(self.object, granted(&permission, &acl)).extract()?;
        let mut decisions = DECISIONS.lock().unwrap();
        if decisions.len() >= DECISIONS_MAX {
            decisions.clear();
        }
        let arguments = [self.object.clone().unbind(), permission, acl];
        decisions.insert(key, Decision { granted, _arguments: arguments });
        Ok(granted)
    }

    pub fn check_traverse(&self, tree: &mut Tree, directory: Row) -> Outcome {
        let mut next = Some(directory);
        while let Some(row) = next {
            self.check(tree, row, EXECUTE)?;
            next = tree.parent(row);
        }
        Ok(())
    }

    pub fn check_sticky(&self, tree: &mut Tree, directory: Row, child: Row) -> Outcome {
        let (above, own) = (tree.permission(directory)?, tree.permission(child)?);
        let is_owner = *self.user == above.user || *self.user == own.user;
        require(self.is_unrestricted || above.mode & STICKY == 0 || is_owner)
    }
}

/// Works like Python's `permission.unlike_directories`.
#[pyfunction]
pub fn unlike_directories(ns: Object, top: Row, budget: i64) -> PyResult<Vec<Row>> {
    let kinds = Column::<u8>::of(attr!(ns.kinds))?;
    let perms = Column::<u32>::of(attr!(ns.perms))?;
    let acls = RowValues::of(attr!(ns.acls))?;
    let children = SideTable::of(attr!(ns.children.rows))?;
    let (mut directories, mut seen, mut found) = (vec![top], HashSet::new(), vec![]);
    let mut next = 0;
    while let Some(&row) = directories.get(next) {
        if directories.len() as i64 >= budget {
            return Ok(vec![]);
        }
        if seen.insert((perms.get(row), acls.get(row)?.map(|acl| acl.as_ptr()))) {
            found.push(row);
        }
        if let Some(below) = children.get(row)?.map(Column::<i32>::of).transpose()? {
            let rows = below.cells().iter().map(|child| child.get() as Row);
            directories.extend(rows.filter(|child| kinds.get(*child) == DIRECTORY));
        }
        next += 1;
    }
    Ok(found)
}
