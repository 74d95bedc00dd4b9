//! Declines the edits for which a snapshot has to keep an old state. Python makes those edits
//! (`namespace.state.snapshot_history`). Enforces S1.

use hashbrown::HashSet;
use pyo3::prelude::*;

use crate::namenode::tree::{FILE, Row, SideTable, Tree};
use crate::objects::{Object, attr, call};
use crate::outcome::{Outcome, require};

pub struct History<'py> {
    rules: Object<'py>,
    /// No snapshot contains an inode with a higher id.
    last_inode_id: i64,
    renamed: SideTable<'py>,
    deleted_children: SideTable<'py>,
    /// The ids of older inodes that have passed `check_change` in this run.
    changeable: HashSet<i64>,
    /// The files that Python changes after this run.
    postponed: HashSet<Row>,
}

impl<'py> History<'py> {
    /// Returns `None` while there are no snapshots.
    pub fn of(ns: &Object<'py>, rules: &Object<'py>) -> PyResult<Option<Self>> {
        let snapshots = attr!(ns.snapshots);
        if !attr!(snapshots.count).is_truthy()? {
            return Ok(None);
        }
        Ok(Some(Self {
            rules: rules.clone(),
            last_inode_id: attr!(snapshots.last_inode_id).extract()?,
            renamed: SideTable::of(attr!(snapshots.renamed_from))?,
            deleted_children: SideTable::of(attr!(snapshots.deleted_children))?,
            changeable: HashSet::new(),
            postponed: HashSet::new(),
        }))
    }

    /// Declines if a snapshot needs a copy of an inode before its attributes or contents change.
    pub fn check_change(&mut self, tree: &mut Tree, row: Row) -> Outcome {
        require(!self.postponed.contains(&row))?;
        let id = tree.ids.get(row);
        if !self.changeable.contains(&id) && self.may_contain(tree, row)? {
            let ns = readable(tree)?;
            require(!call!(self.rules, needs_record(ns, row)).is_truthy()?)?;
            self.changeable.insert(id);
        }
        Ok(())
    }

    /// Checks an inode that is about to be moved or deleted, alone or with an ancestor.
    pub fn check_removal(&self, tree: &mut Tree, row: Row) -> Outcome {
        require(!self.postponed.contains(&row))?;
        if self.may_contain(tree, row)? {
            let ns = readable(tree)?;
            require(!call!(self.rules, has_history(ns, row)).is_truthy()?)?;
        }
        require(!self.deleted_children.has(row)?)
    }

    /// Returns whether the row is a file that a snapshot may contain. If so, the checks decline it
    /// from now on, so that no later edit overtakes the caller's change.
    pub fn postpone_change(&mut self, tree: &Tree, row: Row) -> PyResult<bool> {
        let is_postponed = tree.kinds.get(row) == FILE && self.may_contain(tree, row)?;
        if is_postponed {
            self.postponed.insert(row);
        }
        Ok(is_postponed)
    }

    fn may_contain(&self, tree: &Tree, row: Row) -> PyResult<bool> {
        if tree.ids.get(row) > self.last_inode_id {
            return Ok(false);
        }
        for row in tree.upwards(row) {
            let has_snapshots = match tree.snapshottable.get(row)? {
                Some(directory) => !attr!(directory.snapshots).is_empty()?,
                None => false,
            };
            if has_snapshots || self.renamed.has(row)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns the namespace, after showing Python the rows and children that this run has added.
fn readable<'a, 'py>(tree: &'a mut Tree<'py>) -> PyResult<&'a Object<'py>> {
    tree.flush()?;
    let ns = &tree.namespace;
    call!(attr!(ns.children), forget_search());
    Ok(ns)
}
