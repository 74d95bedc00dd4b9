//! The changes to the block map that a run of edits causes, which Python applies afterwards
//! (`namenode.state.native_replay`). A block that is added and completed in one run is added as
//! complete. From the first block on that DataNodes have reported before its edit, all changes are
//! kept as single steps, because Python processes such reports after each change.

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict};

use crate::column::packed;
use crate::namenode::edits::Block;
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, require};

/// The values of `blocks.manager_parts.edits.BlockRules`.
#[derive(FromPyObject)]
pub struct BlockRules<'py> {
    first_id: i64,
    end_id: i64,
    reported_early: Bound<'py, PyDict>,
}

struct NewBlock {
    block: Block,
    inode_id: i64,
    replication: i16,
    is_complete: bool,
}

/// A block's id, length and generation stamp.
type BlockValues = (i64, i64, i64);

/// The namespace's generation stamp at the time, an inode's id, a block, its replication if the
/// block is new, and whether it is complete.
type Step = (i64, i64, BlockValues, Option<i16>, bool);

/// The effect of one edit on the blocks of a file.
pub struct Growth<'a> {
    pub inode_id: i64,
    pub replication: i16,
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
}

impl<'py> BlockChanges<'py> {
    pub fn new(rules: BlockRules<'py>) -> Self {
        Self { rules, added: vec![], completed: vec![], steps: vec![] }
    }

    pub fn check(&self, added: &[Block]) -> Outcome {
        let mut next_id = self.rules.first_id;
        for block in added {
            require((next_id..self.rules.end_id).contains(&block.id) && block.stamp >= 0)?;
            next_id = block.id + 1;
        }
        Ok(())
    }

    pub fn record(&mut self, growth: &Growth, ns: &Object) -> PyResult<()> {
        let &Growth { inode_id, replication, completed, added, closing } = growth;
        if let Some(&block) = completed {
            if self.needs_step(block)? {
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
            self.rules.first_id = block.id + 1;
            if self.needs_step(block)? {
                let stamp = attr!(ns.gen_stamp).extract()?;
                self.steps.push((stamp, inode_id, values(block), Some(replication), closing));
            } else {
                self.added.push(NewBlock { block, inode_id, replication, is_complete: closing });
            }
        }
        Ok(())
    }

    fn needs_step(&self, block: Block) -> PyResult<bool> {
        let reported = &self.rules.reported_early;
        Ok(!self.steps.is_empty() || (!reported.is_empty() && reported.contains(block.id)?))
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

fn values(block: Block) -> BlockValues {
    (block.id, block.length, block.stamp)
}
