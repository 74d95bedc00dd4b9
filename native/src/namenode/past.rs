//! Reads the states that snapshots keep. Twins: `tables.snapshot`, and the storage
//! policies of `namespace.state.attributes`.

use std::cell::Cell;
use std::cmp::Ordering;

use pyo3::prelude::*;
use pyo3::types::PyList;

use crate::column::Column;
use crate::namenode::id_index::IdIndex;
use crate::namenode::queries::rules;
use crate::namenode::status::own_policy;
use crate::namenode::tree::{Row, Tree};
use crate::names::name_order;
use crate::objects::{Object, attr, call};
use crate::outcome::{Outcome, Stop, present};

/// Python searches among more ancestors than these, because it remembers the results (P7).
pub const LEVELS_MAX: usize = 64;

/// The same value as `row_pairs.PAGE_BITS`.
const PAGE_BITS: u32 = 8;

pub struct Past<'py> {
    /// The two arrays of `SnapshotManager.versions`.
    pages: Column<'py, i32>,
    pool: Column<'py, i32>,
    index: Option<IdIndex<'py>>,
    /// The last directory whose storage policy was looked up, and that policy.
    last_policy: Option<(Row, i64)>,
}

/// Returns the id of a directory's snapshot, and declines if there is none of this name.
pub fn snapshot_named(tree: &Tree, directory: Row, name: &[u8]) -> Outcome<i64> {
    let record = present(tree.snapshottable.get(directory)?)?;
    let by_name = attr!(record.by_name).cast_into::<PyList>()?;
    let (mut start, mut end) = (0, by_name.len());
    while start < end {
        let middle = usize::midpoint(start, end);
        let snapshot = by_name.get_item(middle)?;
        match name_order(present(attr!(snapshot.name).extract::<&str>().ok())?.as_bytes(), name) {
            Ordering::Less => start = middle + 1,
            Ordering::Greater => end = middle,
            Ordering::Equal => return Ok(attr!(snapshot.snapshot_id).extract()?),
        }
    }
    Err(Stop::Declined)
}

/// Returns whether deleted trees wait to be freed. Their rows still look like current ones.
fn has_detached_trees(tree: &Tree) -> PyResult<bool> {
    let ns = &tree.namespace;
    attr!(ns.detached).is_truthy()
}

impl<'py> Past<'py> {
    pub fn of(ns: &Object<'py>) -> PyResult<Self> {
        let versions = attr!(ns.snapshots.versions);
        Ok(Self {
            pages: Column::of(attr!(versions.pages))?,
            pool: Column::of(attr!(versions.pool))?,
            index: None,
            last_policy: None,
        })
    }

    /// Returns the snapshot id and the copy of each version of a row, oldest first.
    #[inline]
    fn versions_of(&self, row: Row) -> &[Cell<i32>] {
        let (pool, page) = (self.pool.cells(), self.pages.cells().get(row >> PAGE_BITS));
        let start =
            pool[page.map_or(0, Cell::get) as usize + row % (1 << PAGE_BITS)].get() as usize;
        &pool[start + 1..][..2 * pool[start].get() as usize]
    }

    /// Returns the snapshot copies of a row, newest first.
    #[inline]
    pub fn copies(&self, row: Row) -> impl Iterator<Item = Row> {
        self.versions_of(row).rchunks_exact(2).map(|version| version[1].get() as Row)
    }

    /// Returns the row that represents an inode in a snapshot that contains it.
    #[inline]
    pub fn version_at(&self, row: Row, snapshot: i64) -> Row {
        let versions = self.versions_of(row);
        let (mut start, mut end, mut found) = (0, versions.len() / 2, row);
        while start < end {
            let middle = usize::midpoint(start, end);
            let (id, copy) = (versions[2 * middle].get(), versions[2 * middle + 1].get() as Row);
            if i64::from(id) < snapshot {
                start = middle + 1
            } else {
                (end, found) = (middle, copy)
            }
        }
        found
    }

    /// Returns the row that an inode has in the present tree, given any of its rows.
    pub fn current(&mut self, tree: &Tree<'py>, row: Row) -> PyResult<Option<Row>> {
        let ns = &tree.namespace;
        let index = match &mut self.index {
            Some(index) => index,
            none => none.insert(IdIndex::of(&attr!(ns.index))?),
        };
        Ok(index.get(tree.ids.get(row) as usize)?.try_into().ok())
    }

    /// Returns the storage policy that is set on an inode now, or was set when it was deleted.
    pub fn latest_own_policy(&mut self, tree: &mut Tree<'py>, row: Row) -> Outcome<i64> {
        match self.latest_state(tree, row)? {
            Some(state) => own_policy(tree, state),
            None => {
                let (ns, id) = (&tree.namespace, tree.ids.get(row));
                Ok(call!(rules(ns.py())?, latest_own_policy(ns, id)).extract()?)
            }
        }
    }

    /// Returns the storage policy of an inode at its latest place, whether or not it is striped.
    /// `row` is a child of a directory in a snapshot, and not the child's copy.
    pub fn latest_policy(&mut self, tree: &mut Tree<'py>, row: Row) -> Outcome<i64> {
        if let Some(state) = self.latest_state(tree, row)? {
            let own = own_policy(tree, state)?;
            if own != 0 || tree.policies.0.is_empty() {
                return Ok(own);
            }
            if let Some(inherited) = self.policy_below(tree, present(tree.parent(state))?)? {
                return Ok(inherited);
            }
        }
        let (ns, id) = (&tree.namespace, tree.ids.get(row));
        Ok(call!(rules(ns.py())?, latest_policy(ns, id)).extract()?)
    }

    /// Returns the current row of an inode, or its last copy if it was deleted at this place.
    #[inline]
    fn latest_state(&mut self, tree: &Tree<'py>, row: Row) -> PyResult<Option<Row>> {
        let Some(last) = self.copies(row).next() else { return Ok(Some(row)) };
        let (ns, current) = (&tree.namespace, self.current(tree, row)?);
        if has_detached_trees(tree)? {
            return Ok(None);
        }
        if current.is_some() || attr!(ns.snapshots.renamed_to).contains(row)? {
            return Ok(current);
        }
        // While a cleanup waits, the last copy may belong to a snapshot that was deleted.
        Ok(attr!(ns.snapshots.is_clean).is_truthy()?.then_some(last))
    }

    /// Returns the policy that a directory passes on, unless the directory is deleted or very deep.
    pub fn policy_below(&mut self, tree: &Tree<'py>, directory: Row) -> PyResult<Option<i64>> {
        if self.last_policy.is_none_or(|(last, _)| last != directory) {
            let is_deep = tree.upwards(directory).nth(LEVELS_MAX).is_some();
            let is_current = self.current(tree, directory)? == Some(directory);
            if is_deep || !is_current || has_detached_trees(tree)? {
                return Ok(None);
            }
            self.last_policy =
                Some((directory, crate::namenode::status::policy_below(tree, directory)?));
        }
        Ok(self.last_policy.map(|(_, policy)| policy))
    }
}
