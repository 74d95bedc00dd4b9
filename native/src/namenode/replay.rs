//! Replays a run of ordinary edits. Twin: `NameNodeState.replay`.

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyTuple};

use crate::namenode::block_changes::{BlockChanges, BlockRules, Growth};
use crate::namenode::editor::Editor;
use crate::namenode::edits::{Block, CallId, Edit, NO_XATTRS, NewFile, decode};
use crate::namenode::file_keys::NewKey;
use crate::namenode::retry_cache::{Answer, RetryCache};
use crate::namenode::status::policy_below;
use crate::namenode::tree::{Place, Row};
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
    if decode(&edits.data.as_bytes()[edits.offset..], edits.first_txid).is_none() {
        return Ok(None); // This saves the cost of borrowing the columns.
    }
    let py = namespace.py();
    let mut replay = Replay {
        editor: Editor::of(namespace, rules, 0)?,
        blocks: BlockChanges::new(block_rules),
        times: vec![],
        retry,
        now_ms,
    };
    let (mut offset, mut count) = (edits.offset, 0);
    while count < edits.count_max {
        let rest = &edits.data.as_bytes()[offset..];
        let Some((edit, size)) = decode(rest, edits.first_txid + count) else { break };
        if let Edit::Receipt { has_changed: true, .. } = edit {
            // This receipt counts only with the next edit, and overrides the ids in that edit.
            let next = decode(&rest[size..], edits.first_txid + count + 1);
            if count + 1 == edits.count_max || !next.is_some_and(|(next, _)| lacks_ids(&next)) {
                break;
            }
        }
        let Some(()) = attempted(replay.apply(edit))? else { break };
        (offset, count) = (offset + size, count + 1);
    }
    if count == 0 {
        return Ok(None);
    }
    let Replay { mut editor, blocks, times, .. } = replay;
    editor.finish()?;
    let (complete, being_written) = (blocks.complete_columns(py), blocks.being_written());
    let changes = (complete, being_written, blocks.completed, blocks.steps, editor.removed_blocks);
    (offset, count, changes, times).into_pyobject(py).map(Some)
}

fn lacks_ids(edit: &Edit) -> bool {
    matches!(
        edit,
        Edit::Mkdir(_) | Edit::Close { .. } | Edit::Times { .. } | Edit::SetPermissions { .. }
    )
}

struct Replay<'a, 'py> {
    editor: Editor<'py>,
    blocks: BlockChanges<'py>,
    /// The new times of files that snapshots may contain. Python sets them after the run.
    times: Vec<(Row, i64, i64)>,
    retry: &'a mut RetryCache,
    now_ms: i64,
}

impl Replay<'_, '_> {
    fn apply(&mut self, edit: Edit) -> Outcome {
        let editor = &mut self.editor;
        match edit {
            Edit::Add(file) => self.add_file(&file)?,
            Edit::Mkdir(inode) => {
                let place = editor.tree.place(inode.path)?;
                editor.add_directories(&place, &[inode])?;
            }
            Edit::Delete { path, time_ms, call } => {
                let subtree = editor.subtree(path)?;
                editor.delete(&subtree, time_ms)?;
                self.remember(call);
            }
            Edit::Rename { source, target, overwrite, time_ms, call } => {
                let source = editor.subtree(source)?;
                editor.rename(&source, target, overwrite, time_ms)?;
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
                let row = present(editor.tree.place(path)?.row)?;
                if editor.postpone_change(row)? {
                    self.times.push((row, mtime_ms, atime_ms));
                    return Ok(());
                }
                editor.check_change(row)?;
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
            Edit::Receipt { client, number, .. } => {
                self.remember(CallId { client: &client, number })
            }
            Edit::GenStamp(stamp) => {
                // The block map learns only the last stamp of a run, and needs the highest.
                let ns = &editor.tree.namespace;
                require(attr!(ns.gen_stamp).le(stamp)?)?;
                ns.setattr(intern!(ns.py(), "gen_stamp"), stamp)?;
            }
            Edit::BlockId(id) => {
                let ns = &editor.tree.namespace;
                let py = ns.py();
                let name = if id < 0 {
                    intern!(py, "last_striped_block_id")
                } else {
                    intern!(py, "last_block_id")
                };
                ns.setattr(name, id)?;
            }
        }
        Ok(())
    }

    fn add_file(&mut self, file: &NewFile) -> Outcome {
        let editor = &mut self.editor;
        let place = editor.tree.place(file.inode.path)?;
        let (tree, mut key) = (&editor.tree, None);
        if file.xattrs != NO_XATTRS {
            let zone = present(tree.inherited(&tree.zones, place.directory)?)?;
            key = Some(NewKey::from_edit(&zone, file.xattrs)?);
        }
        let is_striped = editor.stripings.get(&tree.namespace, file.ec_policy_id)?.is_some();
        let is_plain = key.is_none() && !is_striped;
        // The reply has these values in unsigned fields.
        let numbers = [file.replication.into(), file.block_size, file.inode.time_ms];
        require(is_plain || numbers.iter().all(|number| *number >= 0))?;
        let row = editor.add_file(&place, file)?;
        if let Some(key) = &key {
            editor.tree.xattrs.set(row, &key.xattrs)?;
        }
        let answer = if is_plain {
            Answer::created(&editor.tree, row)?
        } else {
            let (rules, policy) = (&editor.rules, policy_below(&editor.tree, row)?);
            let empty = attr!(rules.EMPTY_CREATE_REPLY);
            editor.write_created(&mut vec![], row, policy, key, &empty)?
        };
        self.retry.remember(file.call, answer, self.now_ms);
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
        let tree = &mut self.editor.tree;
        let row = tree.file_at(place)?;
        let (inode_id, layout) = (tree.ids.get(row), tree.any_layout(row)?);
        self.blocks.check(added, layout)?;
        self.editor.grow_file(place, old, new, closing)?;
        let ns = &self.editor.tree.namespace;
        let growth = Growth { inode_id, layout, completed: kept.last(), added, closing };
        Ok(self.blocks.record(&growth, ns)?)
    }

    /// Adds a call whose reply only confirms success to the retry cache.
    fn remember(&mut self, call: CallId) {
        let nothing = self.editor.tree.namespace.py().None();
        self.retry.remember(call, Answer::Object(nothing), self.now_ms);
    }
}
