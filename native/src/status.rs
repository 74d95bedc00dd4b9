//! The status of an inode in a reply (HdfsFileStatusProto). Twin: `namespace.query`.

use pyo3::prelude::*;

use crate::outcome::{Outcome, Stop};
use crate::output::Output;
use crate::tree::{DIRECTORY, FILE, Layout, Row, Tree};

const IS_DIR: i64 = 1;
const IS_FILE: i64 = 2;
const HAS_ACL: i64 = 1;
const SNAPSHOT_ENABLED: i64 = 8;

/// The storage policy of the children of a directory, unless they have their own.
pub fn policy_below(tree: &Tree, directory: Row) -> PyResult<i64> {
    tree.inherited(&tree.policies, directory)?.map_or(Ok(0), |id| id.extract())
}

pub fn write_status(
    out: &mut Vec<u8>,
    tree: &mut Tree,
    row: Row,
    name: &[u8],
    inherited_policy: i64,
) -> Outcome {
    let mut flags = if tree.acls.has(row)? { HAS_ACL } else { 0 };
    let (kind, length, layout, child_count, policy) = match tree.kinds.get(row) {
        FILE => {
            let layout = tree.layout(row)?;
            (IS_FILE, tree.length(row)?, layout, 0, layout.policy_id.into())
        }
        DIRECTORY => {
            flags |= if tree.snapshottable.has(row)? { SNAPSHOT_ENABLED } else { 0 };
            let child_count = tree.children.get(row)?.map_or(Ok(0), |rows| rows.len())?;
            let policy = tree.policies.get(row)?.map_or(Ok(0), |id| id.extract())?;
            (IS_DIR, 0, Layout::default(), child_count, policy)
        }
        _ => return Err(Stop::Declined),
    };
    let permission = tree.permission(row)?;
    out.number(1, kind);
    out.bytes(2, name);
    out.number(3, length);
    out.message(4, |out| out.number(1, permission.mode.into()));
    out.bytes(5, permission.user.as_bytes());
    out.bytes(6, permission.group.as_bytes());
    out.number(7, tree.mtimes.get(row));
    out.number(8, tree.atimes.get(row));
    out.number(10, layout.replication.into());
    out.number(11, layout.block_size);
    out.number(13, tree.ids.get(row));
    out.number(14, child_count as i64);
    out.number(16, if policy == 0 { inherited_policy } else { policy });
    out.number(18, flags);
    Ok(())
}
