//! Applies ordinary edits to the tree. Twin: `namespace.apply`.
//!
//! Each edit is checked before anything changes. Leases and counters are collected here
//! and passed to Python by `finish`: a file that is opened and closed in one run needs no lease.

use hashbrown::HashMap;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::PyString;

use crate::column::{Column, packed};
use crate::namenode::edits::{Block, NO_ACL, NewFile, NewInode};
use crate::namenode::history::History;
use crate::namenode::striping::Stripings;
use crate::namenode::tree::{DIRECTORY, FILE, MANY_BLOCKS, NO_BLOCK, Place, Row, Tree};
use crate::namenode::usage::{Charges, Footprint, ONE_INODE, Usage, add_usage};
use crate::objects::{Object, attr, call};
use crate::outcome::{Outcome, present, require};

/// The same value as `inode_index.PAGE_BITS`.
const INDEX_PAGE_BITS: u32 = 12;

/// The stored ACL of a new inode, if it has one, and its mode.
type Access<'py> = (Option<Object<'py>>, u16);

/// The most inodes of a tree that is moved or deleted.
const SUBTREE_INODES_MAX: usize = 64;
/// The most blocks that one run deletes. Python deletes further ones, in steps (P7).
const REMOVED_BLOCKS_MAX: usize = 20_000;

/// An inode with everything below it.
pub struct Subtree<'a> {
    path: &'a str,
    pub place: Place<'a>,
    /// The rows in the order of a recursive listing, which begins with the inode itself.
    pub rows: Vec<Row>,
    pub usage: Usage,
}

struct Writer<'py> {
    client_name: Bound<'py, PyString>,
    client_machine: Bound<'py, PyString>,
    last_open: bool,
}

pub struct Editor<'py> {
    pub tree: Tree<'py>,
    pub stripings: Stripings<'py>,
    /// The module `namenode.state.native_changes`.
    pub rules: Object<'py>,
    pub last_inode_id: i64,
    /// Blocks of deleted files, which the caller removes from the block map.
    pub removed_blocks: Vec<i64>,
    lease_ms: i64,
    children: Object<'py>,
    free_rows: Object<'py>,
    history: Option<History<'py>>,
    /// Ids and rows that are not in the index yet, ascending.
    new_inodes: Vec<(i64, Row)>,
    new_writers: HashMap<Row, Writer<'py>>,
    new_block_count: usize,
    pub charges: Charges,
    texts: HashMap<String, Bound<'py, PyString>>,
    last_permission: Option<(String, String, u16, u32)>,
    layouts: HashMap<(i16, i64, i8), u32>,
}

impl<'py> Editor<'py> {
    /// Starts a run of edits. No stepwise work may be in progress (`apply.is_settled`).
    pub fn of(ns: &Object<'py>, rules: &Object<'py>, lease_ms: i64) -> PyResult<Self> {
        Ok(Self {
            tree: Tree::of(ns)?,
            stripings: Stripings::default(),
            last_inode_id: attr!(ns.last_inode_id).extract()?,
            removed_blocks: vec![],
            lease_ms,
            children: attr!(ns.children),
            free_rows: attr!(ns.free_rows),
            rules: rules.clone(),
            history: History::of(ns, rules)?,
            new_inodes: vec![],
            new_writers: HashMap::new(),
            new_block_count: 0,
            charges: Charges::default(),
            texts: HashMap::new(),
            last_permission: None,
            layouts: HashMap::new(),
        })
    }

    /// Declines if a snapshot has to keep the present state of an inode.
    pub fn check_change(&mut self, row: Row) -> Outcome {
        self.history.as_mut().map_or(Ok(()), |history| history.check_change(&mut self.tree, row))
    }

    /// Returns whether Python has to change a file after this run (`History::postpone_change`).
    pub fn postpone_change(&mut self, row: Row) -> PyResult<bool> {
        self.history.as_mut().map_or(Ok(false), |history| history.postpone_change(&self.tree, row))
    }

    /// Resolves the path of an inode whose attributes or blocks are to change.
    pub fn changeable<'a>(&mut self, path: &'a str) -> Outcome<Place<'a>> {
        let place = self.tree.place(path)?;
        self.check_change(present(place.row)?)?;
        Ok(place)
    }

    /// Resolves a path that is to be moved or deleted. Declines a large tree, and a tree with
    /// anything that is in a snapshot or has a storage policy of its own.
    pub fn subtree<'a>(&mut self, path: &'a str) -> Outcome<Subtree<'a>> {
        let place = self.tree.place(path)?;
        self.check_change(place.directory)?;
        let (mut rows, mut waiting, mut usage) = (vec![], vec![present(place.row)?], [0; 4]);
        let mut block_count = self.removed_blocks.len();
        while let Some(row) = waiting.pop() {
            rows.push(row);
            if let Some(history) = &self.history {
                history.check_removal(&mut self.tree, row)?;
            }
            let tree = &self.tree;
            if tree.kinds.get(row) == FILE {
                block_count += tree.blocks(row)?.len();
                require(block_count <= REMOVED_BLOCKS_MAX)?;
                add_usage(&mut usage, self.current_usage(row)?, 1);
                continue;
            }
            require(tree.kinds.get(row) == DIRECTORY)?;
            require(!tree.snapshottable.has(row)? && !tree.policies.has(row)?)?;
            add_usage(&mut usage, ONE_INODE, 1);
            if let Some(children) = tree.children_of(row)? {
                require(rows.len() + waiting.len() + children.len() <= SUBTREE_INODES_MAX)?;
                waiting.extend(children.cells().iter().rev().map(|child| child.get() as Row));
            }
        }
        let ns = &self.tree.namespace;
        require(rows.len() == 1 || attr!(ns.limits.deletion_step).ge(rows.len())?)?;
        Ok(Subtree { path, place, rows, usage })
    }

    /// Checks the place of a new file, and returns the file that the new one replaces.
    pub fn check_file<'a>(
        &mut self,
        place: &Place,
        file: &NewFile<'a>,
    ) -> Outcome<Option<Subtree<'a>>> {
        require(file.inode.id > self.last_inode_id)?;
        self.check_change(place.directory)?;
        if place.row.is_none() {
            return Ok(None);
        }
        require(file.overwrite)?;
        self.tree.file_at(place)?;
        self.subtree(file.inode.path).map(Some)
    }

    // --- edits ---

    /// Adds a file. The caller stores its xattrs.
    pub fn add_file(&mut self, place: &Place, file: &NewFile) -> Outcome<Row> {
        let access = self.access_of(&file.inode)?;
        if let Some(replaced) = self.check_file(place, file)? {
            self.delete(&replaced, file.inode.time_ms)?;
        }
        let row = self.add_inode(place, &file.inode, access, FILE)?;
        let layout = self.intern_layout(file)?;
        self.tree.layout_of.set(row, layout);
        self.tree.atimes.set(row, file.inode.time_ms);
        let (client_name, client_machine) =
            (self.text(file.client_name), self.text(file.client_machine));
        self.new_writers.insert(row, Writer { client_name, client_machine, last_open: false });
        Ok(row)
    }

    /// Adds the first directory at `place`, and each further one inside the previous one.
    pub fn add_directories(&mut self, place: &Place, inodes: &[NewInode]) -> Outcome {
        require(present(inodes.first())?.id > self.last_inode_id && place.row.is_none())?;
        self.check_change(place.directory)?;
        let accesses: Outcome<Vec<_>> = inodes.iter().map(|inode| self.access_of(inode)).collect();
        let mut previous = None;
        for (inode, access) in inodes.iter().zip(accesses?) {
            let name = inode.path.rsplit('/').next().unwrap_or_default().as_bytes();
            let place = previous.map_or(Ok(*place), |row| self.tree.find(row, name))?;
            previous = Some(self.add_inode(&place, inode, access, DIRECTORY)?);
        }
        Ok(())
    }

    pub fn delete(&mut self, subtree: &Subtree, time_ms: i64) -> PyResult<()> {
        self.pass_inodes()?;
        self.take_out(subtree, time_ms)?;
        for &row in subtree.rows.iter().rev() {
            let blocks: Vec<i64> = call!(self.tree.namespace, free_inode(row)).extract()?;
            self.removed_blocks.extend(blocks);
        }
        Ok(())
    }

    pub fn rename(&mut self, source: &Subtree, to: &str, overwrite: bool, time_ms: i64) -> Outcome {
        let target = self.tree.place(to)?;
        require(!source.rows.contains(&target.directory))?;
        self.check_change(target.directory)?;
        let row = source.rows[0];
        if target.row.is_some() {
            require(overwrite && self.tree.file_at(&target)? != self.tree.file_at(&source.place)?)?;
            let replaced = self.subtree(to)?;
            self.delete(&replaced, time_ms)?;
        }
        if self.tree.kinds.get(row) == DIRECTORY {
            self.tree.flush()?;
            call!(self.tree.namespace, set_parent(row, target.directory));
        }
        self.take_out(source, time_ms)?;
        self.link(&self.tree.find(target.directory, target.name)?, row)?;
        self.charge(target.directory, source.usage, 1)?;
        self.touch(target.directory, time_ms);
        Ok(())
    }

    pub fn set_mode(&mut self, row: Row, mode: u16) -> Outcome {
        let old = self.tree.permission(row)?;
        let permission = self.intern_permission(&old.user, &old.group, mode & 0o1777)?;
        self.tree.perms.set(row, permission);
        if self.tree.kinds.get(row) == DIRECTORY {
            let ns = &self.tree.namespace;
            call!(attr!(ns.traversals), clear());
        }
        Ok(())
    }

    /// Replaces the blocks of an open file by as many or more. Unless the file is being closed,
    /// its last block is being written.
    pub fn grow_file(
        &mut self,
        place: &Place,
        old: &[Block],
        new: &[Block],
        closing: bool,
    ) -> Outcome {
        let row = self.tree.file_at(place)?;
        let before = self.usage_of(row, old, present(self.is_last_open(row)?)?)?;
        let mut growth = self.usage_of(row, new, !closing)?;
        add_usage(&mut growth, before, -1);
        self.charge(place.directory, growth, 1)?;
        self.new_block_count += new.len() - old.len();
        self.set_blocks(row, new)?;
        if closing {
            if self.new_writers.remove(&row).is_none() {
                call!(self.tree.namespace, close_file(row));
            }
        } else if let Some(writer) = self.new_writers.get_mut(&row) {
            writer.last_open = true;
        } else if let Some(record) = self.tree.open_files.get(row)? {
            record.setattr(intern!(record.py(), "last_open"), true)?;
        }
        Ok(())
    }

    // --- rows ---

    fn access_of(&self, inode: &NewInode) -> Outcome<Access<'py>> {
        if inode.acl == NO_ACL {
            return Ok((None, inode.mode));
        }
        let found = call!(self.rules, stored_acl(inode.acl, inode.mode));
        let (stored, mode): (Object, _) = present(found.extract().ok())?;
        Ok((stored.is_truthy()?.then_some(stored), mode))
    }

    fn add_inode(
        &mut self,
        place: &Place,
        inode: &NewInode,
        (acl, mode): Access,
        kind: u8,
    ) -> PyResult<Row> {
        let permission = self.intern_permission(inode.user, inode.group, mode)?;
        let tree = &mut self.tree;
        let row = if self.free_rows.is_empty()? {
            tree.names.try_borrow_mut()?.append(b"");
            tree.ids.len()
        } else {
            call!(self.free_rows, pop()).extract()?
        };
        tree.ids.set(row, inode.id);
        tree.kinds.set(row, kind);
        tree.perms.set(row, permission);
        tree.mtimes.set(row, inode.time_ms);
        tree.atimes.set(row, 0);
        tree.layout_of.set(row, 0);
        if let Some(acl) = acl {
            tree.acls.set(row, acl)?;
        }
        self.set_blocks(row, &[])?; // A directory has its totals in these columns.
        self.link(place, row)?;
        self.charge(place.directory, ONE_INODE, 1)?;
        self.touch(place.directory, inode.time_ms);
        self.new_inodes.push((inode.id, row));
        self.last_inode_id = inode.id;
        Ok(row)
    }

    fn link(&mut self, place: &Place, row: Row) -> PyResult<()> {
        self.tree.names.try_borrow_mut()?.set(row, place.name);
        self.tree.parents.set(row, place.directory as i32);
        match self.tree.children.get(place.directory)? {
            Some(rows) if place.name.is_ascii() => call!(rows, insert(place.index, row)),
            _ => call!(self.children, insert_at(place.directory, place.index, row)),
        };
        Ok(())
    }

    /// Removes a tree from its directory without freeing it.
    fn take_out(&mut self, subtree: &Subtree, time_ms: i64) -> PyResult<()> {
        let Subtree { path, place, rows, usage } = subtree;
        if self.tree.kinds.get(rows[0]) == DIRECTORY {
            self.tree.forget_directory(path, rows[0])?;
        }
        // The index in `place` is outdated if a rename has just replaced a sibling.
        let index = self.tree.find(place.directory, place.name)?.index;
        call!(self.children, remove_at(place.directory, index));
        self.charge(place.directory, *usage, -1)?;
        self.touch(place.directory, time_ms);
        Ok(())
    }

    fn set_blocks(&mut self, row: Row, blocks: &[Block]) -> PyResult<()> {
        let (id, length, stamp) = match blocks {
            [] => (NO_BLOCK, 0, 0),
            [only] if only.id != MANY_BLOCKS => (only.id, only.length, only.stamp),
            many => {
                let numbers: Vec<_> =
                    many.iter().flat_map(|of| [of.id, of.stamp, of.length]).collect();
                let ns = &self.tree.namespace;
                let array = attr!(ns.ids).get_type().call1(("q", packed(ns.py(), &numbers)))?;
                let (tree, pool) = (&self.tree, attr!(ns.blocks));
                if tree.block_ids.get(row) == MANY_BLOCKS {
                    call!(pool, release(tree.block_stamps.get(row), tree.block_lengths.get(row)));
                }
                (MANY_BLOCKS, many.len() as i64, call!(pool, allocate(array)).extract()?)
            }
        };
        self.tree.block_ids.set(row, id);
        self.tree.block_lengths.set(row, length);
        self.tree.block_stamps.set(row, stamp);
        Ok(())
    }

    pub fn current_usage(&mut self, file: Row) -> Outcome<Usage> {
        self.usage_of(file, &self.tree.blocks(file)?, self.is_last_open(file)? == Some(true))
    }

    pub fn usage_of(&mut self, file: Row, blocks: &[Block], last_open: bool) -> Outcome<Usage> {
        let layout = self.tree.any_layout(file)?;
        let striping = self.stripings.get(&self.tree.namespace, layout.ec_policy_id)?;
        Footprint { layout, striping }.usage(blocks, last_open)
    }

    fn charge(&mut self, directory: Row, usage: Usage, sign: i128) -> PyResult<()> {
        self.charges.add(&mut self.tree, &self.rules, directory, usage.map(|part| part * sign))
    }

    /// Returns whether a file's last block is being written, or `None` for a closed file.
    pub fn is_last_open(&self, file: Row) -> PyResult<Option<bool>> {
        if let Some(writer) = self.new_writers.get(&file) {
            return Ok(Some(writer.last_open));
        }
        self.tree.open_files.get(file)?.map(|record| attr!(record.last_open).extract()).transpose()
    }

    fn touch(&mut self, directory: Row, time_ms: i64) {
        self.tree.mtimes.set(directory, time_ms.max(self.tree.mtimes.get(directory)));
    }

    // --- values that many inodes share ---

    fn intern_permission(&mut self, user: &str, group: &str, mode: u16) -> PyResult<u32> {
        if let Some((last_user, last_group, last_mode, index)) = &self.last_permission
            && (last_user.as_str(), last_group.as_str(), *last_mode) == (user, group, mode)
        {
            return Ok(*index);
        }
        let index = call!(self.tree.namespace, intern_permission(user, group, mode)).extract()?;
        self.last_permission = Some((user.into(), group.into(), mode, index));
        Ok(index)
    }

    fn intern_layout(&mut self, file: &NewFile) -> PyResult<u32> {
        let key = (file.replication, file.block_size, file.ec_policy_id);
        if let Some(index) = self.layouts.get(&key) {
            return Ok(*index);
        }
        let index =
            call!(self.tree.namespace, intern_plain_layout(key.0, key.1, key.2)).extract()?;
        Ok(*self.layouts.entry(key).or_insert(index))
    }

    fn text(&mut self, text: &str) -> Bound<'py, PyString> {
        let py = self.children.py();
        self.texts.entry_ref(text).or_insert_with(|| PyString::new(py, text)).clone()
    }

    // --- passing the changes to Python ---

    fn pass_inodes(&mut self) -> PyResult<()> {
        self.tree.flush()?;
        let ns = &self.tree.namespace;
        let page_of = |(id, _): &(i64, Row)| id >> INDEX_PAGE_BITS;
        for inodes in self.new_inodes.chunk_by(|one, next| page_of(one) == page_of(next)) {
            let page = call!(attr!(ns.index), extended_page(page_of(&inodes[0]), inodes.len()));
            let mut page = Column::of(page)?;
            for (id, row) in inodes {
                page.set(*id as usize % page.len(), *row as i32);
            }
        }
        for (_, row) in self.new_inodes.drain(..) {
            if let Some(writer) = self.new_writers.remove(&row) {
                let Writer { client_name, client_machine, last_open } = writer;
                call!(ns, open_file(row, client_name, client_machine, last_open, self.lease_ms));
            }
        }
        Ok(())
    }

    /// Passes all edits so far to Python. More edits may follow.
    pub fn finish(&mut self) -> PyResult<()> {
        self.pass_inodes()?;
        let ns = &self.tree.namespace;
        let (py, blocks) = (ns.py(), attr!(ns.blocks));
        self.charges.pass(ns)?;
        let added = std::mem::take(&mut self.new_block_count);
        blocks.setattr(intern!(py, "total"), attr!(blocks.total).add(added)?)?;
        call!(self.children, forget_search());
        ns.setattr(intern!(py, "last_inode_id"), self.last_inode_id)
    }
}
