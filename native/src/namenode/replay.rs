//! Replays a run of ordinary edits. Twin: `NameNodeState.replay`.

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyTuple};

use crate::namenode::block_changes::{BlockChanges, BlockRules, Growth};
use crate::namenode::editor::Editor;
use crate::namenode::edits::{Block, CallId, Edit, decode};
use crate::namenode::retry_cache::{Answer, RetryCache};
use crate::namenode::tree::Place;
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, attempted, present, require};

/// The values of `standby.replay.Edits`.
#[derive(FromPyObject)]
pub struct Edits<'py> {
    data: Bound<'py, PyBytes>,
    offset: usize,
    first_txid: i64,
    count_max: i64,
}

/// Applies edits up to the first one that is declined. Returns `None` if no edit was applied.
#[pyfunction]
pub fn replay<'py>(
    edits: Edits<'py>,
    namespace: &Object<'py>,
    rules: &Object<'py>,
    block_rules: BlockRules<'py>,
    retry: &mut RetryCache,
    now_ms: i64,
) -> PyResult<Option<Bound<'py, PyTuple>>> {
    let py = namespace.py();
    let mut replay = Replay {
        editor: Editor::of(namespace, rules, 0)?,
        blocks: BlockChanges::new(block_rules),
        retry,
        now_ms,
    };
    let (mut offset, mut count) = (edits.offset, 0);
    while count < edits.count_max {
        let rest = &edits.data.as_bytes()[offset..];
        let Some((edit, size)) = decode(rest, edits.first_txid + count) else { break };
        let Some(()) = attempted(replay.apply(edit))? else { break };
        (offset, count) = (offset + size, count + 1);
    }
    if count == 0 {
        return Ok(None);
    }
    let Replay { mut editor, blocks, .. } = replay;
    editor.finish()?;
    let (complete, being_written) = (blocks.complete_columns(py), blocks.being_written());
    let changes = (complete, being_written, blocks.completed, blocks.steps, editor.removed_blocks);
    (offset, count, changes).into_pyobject(py).map(Some)
}

struct Replay<'a, 'py> {
    editor: Editor<'py>,
    blocks: BlockChanges<'py>,
    retry: &'a mut RetryCache,
    now_ms: i64,
}

impl Replay<'_, '_> {
    fn apply(&mut self, edit: Edit) -> Outcome {
        let editor = &mut self.editor;
        match edit {
            Edit::Add(file) => {
                let place = editor.tree.place(file.inode.path)?;
                let row = editor.add_file(&place, &file)?;
                self.retry.remember(file.call, Answer::created(&editor.tree, row)?, self.now_ms);
            }
            Edit::Mkdir(inode) => {
                let place = editor.tree.place(inode.path)?;
                editor.add_directories(&place, &[inode])?;
            }
            Edit::Delete { path, time_ms, call } => {
                let subtree = editor.subtree(path)?;
                editor.delete(&subtree, time_ms)?;
                self.remember(call);
            }
            Edit::Rename { source, target, time_ms, call } => {
                let (source, target) = (editor.subtree(source)?, editor.tree.place(target)?);
                editor.rename(&source, &target, time_ms)?;
                self.remember(call);
            }
            Edit::AddBlock { path, last_blocks, call } => {
                let place = editor.changeable(path)?;
                let old = editor.tree.blocks(editor.tree.file_at(&place)?)?;
                let new = [&old[..old.len().saturating_sub(1)], &last_blocks].concat();
                require(new.len() == old.len() + 1)?;
                self.grow(&place, &old, &new, false)?;
                self.remember(call);
            }
            Edit::Close { path, mtime_ms, atime_ms, blocks } => {
                let place = editor.changeable(path)?;
                let row = editor.tree.file_at(&place)?;
                let old = editor.tree.blocks(row)?;
                require(old.is_empty() || old.len() == blocks.len())?;
                self.grow(&place, &old, &blocks, true)?;
                self.editor.tree.mtimes.set(row, mtime_ms);
                self.editor.tree.atimes.set(row, atime_ms);
            }
            Edit::Times { path, mtime_ms, atime_ms } => {
                let row = present(editor.changeable(path)?.row)?;
                let tree = &mut editor.tree;
                for (times, time_ms) in [(&mut tree.mtimes, mtime_ms), (&mut tree.atimes, atime_ms)]
                {
                    if time_ms >= 0 {
                        times.set(row, time_ms);
                    }
                }
            }
            Edit::SetPermissions { path, mode } => {
                let row = present(editor.changeable(path)?.row)?;
                editor.set_mode(row, mode)?;
            }
            Edit::GenStamp(stamp) => {
                // The block map learns only the last stamp of a run, and needs the highest.
                let ns = &editor.tree.namespace;
                require(attr!(ns.gen_stamp).le(stamp)?)?;
                ns.setattr(intern!(ns.py(), "gen_stamp"), stamp)?;
            }
            Edit::BlockId(id) => {
                require(id >= 0)?;
                let ns = &editor.tree.namespace;
                ns.setattr(intern!(ns.py(), "last_block_id"), id)?;
            }
        }
        Ok(())
    }

    /// Gives the last old block its final length, and appends the further blocks.
    fn grow(&mut self, place: &Place, old: &[Block], new: &[Block], closing: bool) -> Outcome {
        let (kept, added) = new.split_at(old.len());
        if let ([before @ .., last], [unchanged @ .., completed]) = (old, kept) {
            require(
                before == unchanged && (last.id, last.stamp) == (completed.id, completed.stamp),
            )?;
        }
        self.blocks.check(added)?;
        let tree = &mut self.editor.tree;
        let row = tree.file_at(place)?;
        let (inode_id, replication) = (tree.ids.get(row), tree.layout(row)?.replication);
        self.editor.grow_file(place, old, new, closing)?;
        let ns = &self.editor.tree.namespace;
        let growth = Growth { inode_id, replication, completed: kept.last(), added, closing };
        Ok(self.blocks.record(&growth, ns)?)
    }

    /// Adds a call whose reply only confirms success to the retry cache.
    fn remember(&mut self, call: CallId) {
        let nothing = self.editor.tree.namespace.py().None();
        self.retry.remember(call, Answer::Object(nothing), self.now_ms);
    }
}
