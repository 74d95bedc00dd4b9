//! A view of Python's `namespace.state.tree.Namespace`. It lives for one run of calls or edits, so
//! nothing that it remembers can become outdated.

use std::cmp::Ordering;
use std::iter::successors;
use std::sync::Arc;

use hashbrown::HashMap;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyList};

use crate::column::Column;
pub use crate::column::Row;
use crate::namenode::edits::Block;
use crate::names::{BUFFER, Names, name_order};
use crate::objects::{Object, attr, call};
use crate::outcome::{Outcome, present, require};

pub const ROOT: Row = 0;
pub const FILE: u8 = 1;
pub const DIRECTORY: u8 = 2;
pub const NO_BLOCK: i64 = 0;
pub const MANY_BLOCKS: i64 = -1;
/// A path of this size is within all of Hadoop's limits on length and depth.
pub const PATH_BYTES_MAX: usize = 1000;

pub struct Permission {
    pub user: String,
    pub group: String,
    pub mode: u16,
}

#[derive(Clone, Copy, Default)]
pub struct Layout {
    pub replication: i16,
    pub block_size: i64,
    pub policy_id: i8,
    pub ec_policy_id: i8,
}

/// A dictionary by row, for what few inodes have.
pub struct SideTable<'py>(pub Bound<'py, PyDict>);

impl<'py> SideTable<'py> {
    pub fn of(dictionary: Object<'py>) -> PyResult<Self> {
        Ok(Self(dictionary.cast_into()?))
    }

    pub fn get(&self, row: Row) -> PyResult<Option<Object<'py>>> {
        if self.0.is_empty() { Ok(None) } else { self.0.get_item(row) }
    }

    pub fn has(&self, row: Row) -> PyResult<bool> {
        Ok(self.get(row)?.is_some())
    }
}

/// A view of Python's `base.containers.row_values.RowValues`.
pub struct RowValues<'py> {
    column: Object<'py>,
    pages: Bound<'py, PyList>,
}

impl<'py> RowValues<'py> {
    const PAGE_ROWS: usize = 1 << 10;

    pub fn of(column: Object<'py>) -> PyResult<Self> {
        Ok(Self { pages: attr!(column.pages).cast_into()?, column })
    }

    /// Returns the page of a row. A page that never had a value is not a list.
    fn page(&self, row: Row) -> PyResult<Option<Bound<'py, PyList>>> {
        if row / Self::PAGE_ROWS >= self.pages.len() {
            return Ok(None);
        }
        Ok(self.pages.get_item(row / Self::PAGE_ROWS)?.cast_into().ok())
    }

    pub fn get(&self, row: Row) -> PyResult<Option<Object<'py>>> {
        let Some(page) = self.page(row)? else { return Ok(None) };
        Ok(Some(page.get_item(row % Self::PAGE_ROWS)?).filter(|value| !value.is_none()))
    }

    pub fn has(&self, row: Row) -> PyResult<bool> {
        Ok(self.get(row)?.is_some())
    }

    pub fn set(&self, row: Row, value: impl IntoPyObject<'py>) -> PyResult<()> {
        if let Some(page) = self.page(row)? {
            return page.set_item(row % Self::PAGE_ROWS, value);
        }
        call!(self.column, set_slot(row, value));
        Ok(())
    }
}

/// A name in a directory that exists.
#[derive(Clone, Copy)]
pub struct Place<'a> {
    pub directory: Row,
    pub name: &'a [u8],
    /// Where the name is, or belongs, among the children.
    pub index: usize,
    pub child_count: usize,
    pub row: Option<Row>,
}

pub struct Tree<'py> {
    pub namespace: Object<'py>,
    pub ids: Column<'py, i64>,
    pub parents: Column<'py, i32>,
    pub names: Bound<'py, Names>,
    pub kinds: Column<'py, u8>,
    pub perms: Column<'py, u32>,
    pub mtimes: Column<'py, i64>,
    pub atimes: Column<'py, i64>,
    pub layout_of: Column<'py, u32>,
    pub block_ids: Column<'py, i64>,
    pub block_stamps: Column<'py, i64>,
    pub block_lengths: Column<'py, i64>,
    block_pool: Object<'py>,
    pub children: SideTable<'py>,
    pub open_files: SideTable<'py>,
    pub acls: RowValues<'py>,
    /// A tuple of xattrs, or the bytes of a file's key if it has no other xattr.
    pub xattrs: RowValues<'py>,
    pub policies: SideTable<'py>,
    pub snapshottable: SideTable<'py>,
    pub zones: SideTable<'py>,
    /// The directories that have an erasure coding policy.
    pub coded: SideTable<'py>,
    permissions: HashMap<u32, Arc<Permission>>,
    layouts: HashMap<u32, Layout>,
    last_layout: (u32, Layout),
    /// The last directory that was looked up.
    last_directory: (String, Row),
}

impl<'py> Tree<'py> {
    pub fn of(ns: &Object<'py>) -> PyResult<Self> {
        let blocks = attr!(ns.blocks);
        Ok(Self {
            namespace: ns.clone(),
            ids: Column::of(attr!(ns.ids))?,
            parents: Column::of(attr!(ns.parents))?,
            names: attr!(ns.names).cast_into()?,
            kinds: Column::of(attr!(ns.kinds))?,
            perms: Column::of(attr!(ns.perms))?,
            mtimes: Column::of(attr!(ns.mtimes))?,
            atimes: Column::of(attr!(ns.atimes))?,
            layout_of: Column::of(attr!(ns.layout_of))?,
            block_ids: Column::of(attr!(blocks.ids))?,
            block_stamps: Column::of(attr!(blocks.stamps))?,
            block_lengths: Column::of(attr!(blocks.lengths))?,
            block_pool: attr!(blocks.pool),
            children: SideTable::of(attr!(ns.children.rows))?,
            open_files: SideTable::of(attr!(ns.open_files))?,
            acls: RowValues::of(attr!(ns.acls))?,
            xattrs: RowValues::of(attr!(ns.xattrs))?,
            policies: SideTable::of(attr!(ns.directory_policies))?,
            snapshottable: SideTable::of(attr!(ns.snapshots.directories))?,
            zones: SideTable::of(attr!(ns.zones))?,
            coded: SideTable::of(attr!(ns.directory_ec_policies))?,
            permissions: HashMap::new(),
            layouts: HashMap::new(),
            last_layout: (u32::MAX, Layout::default()),
            last_directory: (String::new(), ROOT),
        })
    }

    /// Appends the new rows to Python's columns.
    pub fn flush(&mut self) -> PyResult<()> {
        self.ids.flush()?;
        self.parents.flush()?;
        self.kinds.flush()?;
        self.perms.flush()?;
        self.mtimes.flush()?;
        self.atimes.flush()?;
        self.layout_of.flush()?;
        self.block_ids.flush()?;
        self.block_stamps.flush()?;
        self.block_lengths.flush()
    }

    // --- paths ---

    /// Resolves a path. Declines the root, paths that are not in their plain form, and missing
    /// parents.
    pub fn place<'a>(&mut self, path: &'a str) -> Outcome<Place<'a>> {
        require(path.starts_with('/') && path.len() <= PATH_BYTES_MAX)?;
        let (parent, name) = present(path.rsplit_once('/'))?;
        let (directory, exists) = self.nearest_directory(parent)?;
        require(exists)?;
        Ok(self.find(directory, plain(name)?)?)
    }

    /// Returns the last directory on a path ("" is the root), and whether the path ends there.
    pub fn nearest_directory(&mut self, path: &str) -> Outcome<(Row, bool)> {
        if path != self.last_directory.0 {
            let mut row = ROOT;
            for name in path.split('/').skip(1) {
                let Some(child) = self.find(row, plain(name)?)?.row else {
                    return Ok((row, false));
                };
                require(self.kinds.get(child) == DIRECTORY)?;
                row = child;
            }
            self.last_directory = (path.to_owned(), row);
        }
        Ok((self.last_directory.1, true))
    }

    /// Drops the cached paths at and below a directory, before it is moved or deleted.
    pub fn forget_directory(&mut self, path: &str, row: Row) -> PyResult<()> {
        self.last_directory = (String::new(), ROOT);
        call!(self.namespace, forget_directory(path, row));
        Ok(())
    }

    /// Returns the file at a place, or declines if there is none.
    pub fn file_at(&self, place: &Place) -> Outcome<Row> {
        present(place.row.filter(|row| self.kinds.get(*row) == FILE))
    }

    pub fn find<'a>(&self, directory: Row, name: &'a [u8]) -> PyResult<Place<'a>> {
        let mut place = Place { directory, name, index: 0, child_count: 0, row: None };
        let Some(children) = self.children_of(directory)? else { return Ok(place) };
        place.child_count = children.len();
        let (names, mut buffer) = (self.names.try_borrow()?, BUFFER);
        let mut end = children.len();
        while place.index < end {
            // The last name is tried first, because files are often created in ascending order.
            let index = if end == children.len() { end - 1 } else { place.index.midpoint(end) };
            let row = children.get(index) as Row;
            match name_order(names.get(row, &mut buffer), name) {
                Ordering::Less => place.index = index + 1,
                Ordering::Greater => end = index,
                Ordering::Equal => return Ok(Place { index, row: Some(row), ..place }),
            }
        }
        Ok(place)
    }

    /// Returns the rows of a directory's children, or `None` for an empty directory.
    pub fn children_of(&self, directory: Row) -> PyResult<Option<Column<'py, i32>>> {
        self.children.get(directory)?.map(Column::of).transpose()
    }

    pub fn parent(&self, row: Row) -> Option<Row> {
        self.parents.get(row).try_into().ok()
    }

    /// Returns the row, then its ancestors.
    pub fn upwards(&self, row: Row) -> impl Iterator<Item = Row> {
        successors(Some(row), |row| self.parent(*row))
    }

    /// Returns the entry of the row, or of its nearest ancestor that has one.
    pub fn inherited(&self, table: &SideTable<'py>, row: Row) -> PyResult<Option<Object<'py>>> {
        if table.0.is_empty() {
            return Ok(None);
        }
        self.upwards(row).find_map(|row| table.get(row).transpose()).transpose()
    }

    // --- attributes ---

    pub fn write_name(&self, row: Row, out: &mut Vec<u8>) -> PyResult<()> {
        out.extend_from_slice(self.names.try_borrow()?.get(row, &mut { BUFFER }));
        Ok(())
    }

    pub fn permission(&mut self, row: Row) -> Outcome<Arc<Permission>> {
        let (ns, index) = (&self.namespace, self.perms.get(row));
        if let Some(known) = self.permissions.get(&index) {
            return Ok(known.clone());
        }
        let (user, group, mode) = present(attr!(ns.permissions).get_item(index)?.extract().ok())?;
        Ok(self
            .permissions
            .entry(index)
            .or_insert(Arc::new(Permission { user, group, mode }))
            .clone())
    }

    /// Returns the layout of a replicated file, and declines a striped one.
    pub fn layout(&mut self, file: Row) -> Outcome<Layout> {
        present(Some(self.any_layout(file)?).filter(|layout| layout.ec_policy_id == 0))
    }

    #[inline]
    pub fn any_layout(&mut self, file: Row) -> Outcome<Layout> {
        let index = self.layout_of.get(file);
        if index != self.last_layout.0 {
            self.last_layout = (index, self.layout_at(index)?);
        }
        Ok(self.last_layout.1)
    }

    #[cold]
    fn layout_at(&mut self, index: u32) -> Outcome<Layout> {
        let ns = &self.namespace;
        if let Some(known) = self.layouts.get(&index) {
            return Ok(*known);
        }
        let values = attr!(ns.layouts).get_item(index)?.extract::<(_, _, _, i8)>();
        let (replication, block_size, policy_id, ec_policy_id) = present(values.ok())?;
        let layout = Layout { replication, block_size, policy_id, ec_policy_id };
        Ok(*self.layouts.entry(index).or_insert(layout))
    }

    pub fn blocks(&self, file: Row) -> Outcome<Vec<Block>> {
        Ok(match self.block_ids.get(file) {
            NO_BLOCK => vec![],
            MANY_BLOCKS => Column::<i64>::of(self.block_pool.clone())?.cells()
                [3 * self.block_stamps.get(file) as usize..]
                .as_chunks::<3>()
                .0
                .iter()
                .take(self.block_lengths.get(file) as usize)
                .map(|of| Block { id: of[0].get(), stamp: of[1].get(), length: of[2].get() })
                .collect(),
            id => {
                let (length, stamp) = (self.block_lengths.get(file), self.block_stamps.get(file));
                vec![Block { id, length, stamp }]
            }
        })
    }

    pub fn length(&self, file: Row) -> Outcome<i64> {
        Ok(match self.block_ids.get(file) {
            NO_BLOCK => 0,
            MANY_BLOCKS => total_length(&self.blocks(file)?).min(i64::MAX.into()) as i64,
            _ => self.block_lengths.get(file),
        })
    }
}

pub fn total_length(blocks: &[Block]) -> i128 {
    blocks.iter().map(|block| i128::from(block.length)).sum()
}

pub fn plain(name: &str) -> Outcome<&[u8]> {
    require(!matches!(name, "" | "." | ".." | ".snapshot" | ".reserved") && !name.contains(':'))?;
    Ok(name.as_bytes())
}
