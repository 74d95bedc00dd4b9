//! Counts what edits add to the totals of directories. Twin: `namespace.state.usage`.

use pyo3::prelude::*;

use crate::column::Column;
use crate::namenode::editor::Editor;
use crate::namenode::edits::Block;
use crate::namenode::tree::{Layout, Row, SideTable, total_length};
use crate::objects::{Object, attr, call};
use crate::outcome::{Outcome, present, require};

/// The number of inodes, the bytes of one replica, the bytes on the disks, and the part of those
/// that belongs to striped files. The numbers are so wide that no claimed length overflows them.
pub type Usage = [i128; 4];
pub const ONE_INODE: Usage = [1, 0, 0, 0];

impl Editor<'_> {
    /// Returns the usage of a file. Declines a file with a storage policy of its own.
    pub fn current_usage(&mut self, file: Row) -> Outcome<Usage> {
        self.usage_of(file, &self.tree.blocks(file)?, self.is_last_open(file)? == Some(true))
    }

    pub fn usage_of(&mut self, file: Row, blocks: &[Block], last_open: bool) -> Outcome<Usage> {
        let layout = self.tree.any_layout(file)?;
        require(layout.policy_id == 0)?;
        if layout.ec_policy_id != 0 {
            let space = self.striped_bytes(layout, blocks, last_open)?;
            return Ok([1, 0, space, space]);
        }
        require(layout.replication > 0)?;
        let size = match blocks {
            [complete @ .., _] if last_open => {
                total_length(complete) + i128::from(layout.block_size)
            }
            _ => total_length(blocks),
        };
        Ok([1, size, size * i128::from(layout.replication), 0])
    }

    /// Returns the bytes of all units of a file. A group that is being written counts as full.
    fn striped_bytes(
        &mut self,
        layout: Layout,
        groups: &[Block],
        last_open: bool,
    ) -> Outcome<i128> {
        let Some((last, complete)) = groups.split_last() else { return Ok(0) };
        let striping = present(self.stripings.get(&self.tree.namespace, layout.ec_policy_id)?)?;
        let stored = |group: &Block| striping.stored_bytes(group.length);
        let full = i128::from(layout.block_size) * striping.units() as i128;
        let of_last = if last_open { full } else { stored(last) };
        Ok(complete.iter().map(stored).sum::<i128>() + of_last)
    }

    /// Adds to the totals of a directory and its ancestors, which are in the columns of blocks. At
    /// the nearest directory with a storage policy, the bytes go into `self.usage`, and Python later
    /// adds them from there upwards, by storage type. Python gets the bytes of striped files at
    /// once, because a later edit may move or delete their directory.
    pub fn charge(&mut self, directory: Row, usage: Usage, sign: i128) -> PyResult<()> {
        let [inodes, mut size, mut space, striped] = usage.map(|part| part * sign);
        if striped != 0 {
            self.tree.flush()?;
            call!(self.rules, charge_striped(&self.tree.namespace, directory, striped));
            space -= striped;
        }
        let (tree, mut next) = (&mut self.tree, Some(directory));
        while let Some(row) = next {
            if (size, space) != (0, 0) && tree.policies.has(row)? {
                add_usage(self.usage.entry(row).or_default(), [0, size, space, 0], 1);
                (size, space) = (0, 0);
            }
            add_wrapping(&mut tree.block_ids, row, inodes);
            let size_wraps = add_wrapping(&mut tree.block_lengths, row, size);
            let space_wraps = add_wrapping(&mut tree.block_stamps, row, space);
            if (size_wraps, space_wraps) != (0, 0) {
                let ns = &tree.namespace;
                call!(attr!(ns.totals), carry(row, size_wraps, space_wraps));
            }
            next = tree.parent(row);
        }
        Ok(())
    }

    /// Returns whether more usage certainly fits into the quotas from `directory` up to `end`,
    /// which is excluded. Twin: `namespace.checks.quota._has_ample_room`.
    pub fn has_ample_room(&self, directory: Row, more: Usage, end: Option<Row>) -> PyResult<bool> {
        let (tree, ns, [inodes, _, space, _]) = (&self.tree, &self.tree.namespace, more);
        let (quotas, totals) = (SideTable::of(attr!(ns.quotas))?, attr!(ns.totals));
        let pending_inodes: i64 = attr!(totals.pending_inodes_max).extract()?;
        let Ok(pending_space) = attr!(totals.pending_space_max).extract::<i64>() else {
            return Ok(false);
        };
        let unpassed: i128 = self.usage.values().map(|usage| usage[2].max(0)).sum();
        let fits = |quota: i64, used: i64, pending: i64, more: i128| {
            quota < 0 || i128::from(used) + i128::from(pending) + more <= quota.into()
        };
        for row in tree.upwards(directory).take_while(|row| Some(*row) != end) {
            let Some(own) = quotas.get(row)? else { continue };
            let (inodes_max, space_max, _): (_, _, Object) = own.extract()?;
            let has_space = space == 0
                || (fits(space_max, tree.block_stamps.get(row), pending_space, unpassed + space)
                    && (space_max < 0 || !attr!(totals.carried).contains(row)?)
                    && !attr!(own.is_by_type).is_truthy()?);
            // A directory counts towards its own quota, but is not part of its totals.
            if !has_space || !fits(inodes_max, tree.block_ids.get(row), pending_inodes, 1 + inodes)
            {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

pub fn add_usage(sum: &mut Usage, usage: Usage, sign: i128) {
    for (total, part) in sum.iter_mut().zip(usage) {
        *total += part * sign;
    }
}

/// Adds to a cell, which keeps the low 64 bits. Returns how often it has wrapped around.
fn add_wrapping(column: &mut Column<i64>, row: Row, more: i128) -> i128 {
    let sum = i128::from(column.get(row)) + more;
    column.set(row, sum as i64);
    (sum - i128::from(sum as i64)) >> 64
}
