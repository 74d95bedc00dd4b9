//! The changes to the block map that a run of edits causes, which Python applies afterwards
//! (`namenode.state.native_replay`). A block that is added and completed in one run is added as
//! complete. From the first block on that DataNodes have reported before its edit, all changes are
//! kept as single steps, because Python processes such reports after each change. The changes of
//! block groups are always steps.

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict};

use crate::column::packed;
use crate::namenode::edits::Block;
use crate::namenode::tree::Layout;
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, require};

const IDS_OF_GROUP: i64 = 16;

/// The values of `blocks.manager_parts.edits.BlockRules`.
#[derive(FromPyObject)]
pub struct BlockRules<'py> {
    first_id: i64,
    end_id: i64,
    reported_early: Bound<'py, PyDict>,
    last_group_id: i64,
}

struct NewBlock {
    block: Block,
    inode_id: i64,
    replication: i16,
    is_complete: bool,
}

/// A block's id, length and generation stamp.
type BlockValues = (i64, i64, i64);

/// The namespace's generation stamp at the time, an inode's id, a block, its replication and
/// erasure coding policy if the block is new, and whether it is complete.
type Step = (i64, i64, BlockValues, Option<(i16, i8)>, bool);

/// The effect of one edit on the blocks of a file.
pub struct Growth<'a> {
    pub inode_id: i64,
    pub layout: Layout,
    pub completed: Option<&'a Block>,
    pub added: &'a [Block],
    pub closing: bool,
}

pub struct BlockChanges<'py> {
    rules: BlockRules<'py>,
    /// The new blocks, by ascending id.
    added: Vec<NewBlock>,
    /// The blocks of earlier runs that were completed, each with the id of its inode.
    pub completed: Vec<(i64, BlockValues)>,
    /// The changes that follow all others.
    pub steps: Vec<Step>,
    has_early_report: bool,
}

impl<'py> BlockChanges<'py> {
    pub fn new(rules: BlockRules<'py>) -> Self {
        Self { rules, added: vec![], completed: vec![], steps: vec![], has_early_report: false }
    }

    pub fn check(&self, added: &[Block], layout: Layout) -> Outcome {
        let BlockRules { first_id, end_id, last_group_id, .. } = self.rules;
        let mut unused =
            if layout.ec_policy_id == 0 { first_id..end_id } else { last_group_id + 1..0 };
        for block in added {
            require(end_id != 0 && unused.contains(&block.id) && block.stamp >= 0)?;
            require(block.id % id_count(layout) == 0)?;
            unused.start = block.id + 1;
        }
        Ok(())
    }

    pub fn record(&mut self, growth: &Growth, ns: &Object) -> PyResult<()> {
        let &Growth { inode_id, layout, completed, added, closing } = growth;
        let Layout { replication, ec_policy_id, .. } = layout;
        if let Some(&block) = completed {
            if self.needs_step(block, layout)? {
                self.steps.push((
                    attr!(ns.gen_stamp).extract()?,
                    inode_id,
                    values(block),
                    None,
                    true,
                ));
            } else {
                self.complete(inode_id, block);
            }
        }
        for &block in added {
            if ec_policy_id == 0 {
                self.rules.first_id = block.id + 1;
            } else {
                self.rules.last_group_id = block.id;
            }
            if self.needs_step(block, layout)? {
                let stamp = attr!(ns.gen_stamp).extract()?;
                let new = Some((replication, ec_policy_id));
                self.steps.push((stamp, inode_id, values(block), new, closing));
            } else {
                self.added.push(NewBlock { block, inode_id, replication, is_complete: closing });
            }
        }
        Ok(())
    }

    fn needs_step(&mut self, block: Block, layout: Layout) -> PyResult<bool> {
        let reported = &self.rules.reported_early;
        if !self.has_early_report && !reported.is_empty() {
            for unit in 0..id_count(layout) {
                self.has_early_report |= reported.contains(block.id.wrapping_add(unit))?;
            }
        }
        Ok(self.has_early_report || layout.ec_policy_id != 0)
    }

    fn complete(&mut self, inode_id: i64, block: Block) {
        match self.added.binary_search_by_key(&block.id, |new| new.block.id) {
            Ok(at) => self.added[at] = NewBlock { block, is_complete: true, ..self.added[at] },
            Err(_) => self.completed.push((inode_id, values(block))),
        }
    }

    /// Returns the new complete blocks, as the columns of `BlockMap.add_rows`.
    pub fn complete_columns(&self, py: Python<'py>) -> [Bound<'py, PyBytes>; 5] {
        let complete = || self.added.iter().filter(|new| new.is_complete);
        let column = |of: fn(&NewBlock) -> i64| packed(py, &Vec::from_iter(complete().map(of)));
        [
            column(|new| new.block.id),
            column(|new| new.block.stamp),
            column(|new| new.block.length),
            column(|new| new.inode_id),
            packed(py, &Vec::from_iter(complete().map(|new| new.replication))),
        ]
    }

    /// Returns the inode id, block and replication of the new blocks that are being written.
    pub fn being_written(&self) -> Vec<(i64, BlockValues, i16)> {
        let open = self.added.iter().filter(|new| !new.is_complete);
        open.map(|new| (new.inode_id, values(new.block), new.replication)).collect()
    }
}

fn id_count(layout: Layout) -> i64 {
    if layout.ec_policy_id == 0 { 1 } else { IDS_OF_GROUP }
}

fn values(block: Block) -> BlockValues {
    (block.id, block.length, block.stamp)
}
