//! The status of an inode in a reply (HdfsFileStatusProto). Twin: `namespace.query.status`.

use pyo3::prelude::*;

use crate::outcome::{Outcome, Stop};
use crate::output::Output;
use crate::tree::{DIRECTORY, FILE, Layout, Permission, Row, Tree};

const IS_DIR: u8 = 1;
const IS_FILE: u8 = 2;
const HAS_ACL: u8 = 1;
const SNAPSHOT_ENABLED: u8 = 8;

/// Returns the storage policy of the children of a directory, unless they have their own.
pub fn policy_below(tree: &Tree, directory: Row) -> PyResult<i64> {
    tree.inherited(&tree.policies, directory)?.map_or(Ok(0), |id| id.extract())
}

/// Writes the status without a name, as the first field of a response.
pub fn write_unnamed(
    response: &mut Vec<u8>,
    tree: &mut Tree,
    row: Row,
    inherited_policy: i64,
) -> Outcome {
    let (status, permission) = (Status::of(tree, row, inherited_policy)?, tree.permission(row)?);
    response.message(1, |out| status.write(out, b"", &permission));
    Ok(())
}

/// The status of an inode as plain numbers, which any thread can encode.
pub struct Status {
    kind: u8,
    flags: u8,
    id: i64,
    length: i64,
    mtime_ms: i64,
    atime_ms: i64,
    layout: Layout,
    child_count: u32,
    policy: i64,
}

impl Status {
    #[inline]
    pub fn of(tree: &mut Tree, row: Row, inherited_policy: i64) -> Outcome<Self> {
        let mut flags = if tree.acls.has(row)? { HAS_ACL } else { 0 };
        let (kind, length, layout, child_count, policy) = match tree.kinds.get(row) {
            FILE => {
                let layout = tree.layout(row)?;
                (IS_FILE, tree.length(row)?, layout, 0, layout.policy_id.into())
            }
            DIRECTORY if !tree.zones.has(row)? && !tree.coded.has(row)? => {
                flags |= if tree.snapshottable.has(row)? { SNAPSHOT_ENABLED } else { 0 };
                let child_count = tree.children.get(row)?.map_or(Ok(0), |rows| rows.len())?;
                let policy = tree.policies.get(row)?.map_or(Ok(0), |id| id.extract())?;
                (IS_DIR, 0, Layout::default(), child_count as u32, policy)
            }
            _ => return Err(Stop::Declined),
        };
        let policy = if policy == 0 { inherited_policy } else { policy };
        let (id, mtime_ms, atime_ms) =
            (tree.ids.get(row), tree.mtimes.get(row), tree.atimes.get(row));
        Ok(Self { kind, flags, id, length, mtime_ms, atime_ms, layout, child_count, policy })
    }

    pub fn write(&self, out: &mut Vec<u8>, name: &[u8], permission: &Permission) {
        out.number(1, self.kind.into());
        out.bytes(2, name);
        out.number(3, self.length);
        out.message(4, |out| out.number(1, permission.mode.into()));
        out.bytes(5, permission.user.as_bytes());
        out.bytes(6, permission.group.as_bytes());
        out.number(7, self.mtime_ms);
        out.number(8, self.atime_ms);
        out.number(10, self.layout.replication.into());
        out.number(11, self.layout.block_size);
        out.number(13, self.id);
        out.number(14, self.child_count.into());
        out.number(16, self.policy);
        out.number(18, self.flags.into());
    }
}
