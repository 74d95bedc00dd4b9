//! Views of Python's dictionaries by row, for reads that look up many rows and find few.

use hashbrown::HashMap;
use pyo3::prelude::*;

use crate::namenode::tree::{Row, SideTable};
use crate::objects::{Object, attr};

/// The same value as `paged_dict._PAGE_BITS`.
const PAGE_BITS: u32 = 12;
const FILTER_WORDS: usize = (1 << PAGE_BITS) / 64;

/// A table that does not change while the view exists. Once the failed lookups have cost as much as
/// reading all keys, the view does that, and then knows most missing rows without asking Python.
pub struct Sparse<'py> {
    table: SideTable<'py>,
    misses_left: usize,
    /// One bit for the rows with the same low bits. It is clear if the table has none of them.
    filter: [u64; FILTER_WORDS],
}

impl<'py> Sparse<'py> {
    pub fn of(table: &SideTable<'py>) -> Self {
        let size = table.0.len();
        let filter = [if size == 0 { 0 } else { u64::MAX }; FILTER_WORDS];
        Self { table: SideTable(table.0.clone()), misses_left: size.div_ceil(2), filter }
    }

    pub fn is_empty(&self) -> bool {
        self.table.0.is_empty()
    }

    #[inline]
    pub fn get(&mut self, row: Row) -> PyResult<Option<Object<'py>>> {
        if self.may_have(row) { self.look_up(row) } else { Ok(None) }
    }

    #[inline]
    pub fn may_have(&self, row: Row) -> bool {
        self.filter[row / 64 % FILTER_WORDS] & 1 << (row % 64) != 0
    }

    fn look_up(&mut self, row: Row) -> PyResult<Option<Object<'py>>> {
        let found = self.table.get(row)?;
        if found.is_none() && self.misses_left > 0 {
            self.misses_left -= 1;
            if self.misses_left == 0 {
                self.filter.fill(0);
                for (key, _) in self.table.0.iter() {
                    let row: Row = key.extract()?;
                    self.filter[row / 64 % FILTER_WORDS] |= 1 << (row % 64);
                }
            }
        }
        Ok(found)
    }
}

/// A view of Python's `base.containers.paged_dict.PagedDict`.
pub struct Paged<'py> {
    pages: SideTable<'py>,
    views: Vec<Sparse<'py>>,
    /// The index into `views` of each page that was used.
    places: HashMap<usize, usize>,
    /// The number of the last page that was looked for, and its index if it exists.
    last: (usize, Option<usize>),
}

impl<'py> Paged<'py> {
    pub fn of(dictionary: Object<'py>) -> PyResult<Self> {
        let pages = SideTable::of(attr!(dictionary._pages))?;
        Ok(Self { pages, views: vec![], places: HashMap::new(), last: (usize::MAX, None) })
    }

    #[inline]
    pub fn get(&mut self, row: Row) -> PyResult<Option<Object<'py>>> {
        let number = row >> PAGE_BITS;
        if number != self.last.0 {
            self.last = (number, self.place(number)?);
        }
        self.last.1.map_or(Ok(None), |place| self.views[place].get(row))
    }

    /// Returns false if the row is known to be missing.
    #[inline]
    pub fn may_have(&self, row: Row) -> bool {
        let (number, place) = self.last;
        number != row >> PAGE_BITS || place.is_some_and(|place| self.views[place].may_have(row))
    }

    /// Returns the keys, but at most `count_max`.
    pub fn rows(&self, count_max: usize) -> PyResult<Vec<Row>> {
        let mut rows = vec![];
        for (_, page) in self.pages.0.iter() {
            for (row, _) in SideTable::of(page)?.0.iter().take(count_max - rows.len()) {
                rows.push(row.extract()?);
            }
        }
        Ok(rows)
    }

    fn place(&mut self, number: usize) -> PyResult<Option<usize>> {
        if let Some(&place) = self.places.get(&number) {
            return Ok(Some(place));
        }
        let Some(page) = self.pages.get(number)? else { return Ok(None) };
        self.places.insert(number, self.views.len());
        self.views.push(Sparse::of(&SideTable::of(page)?));
        Ok(Some(self.views.len() - 1))
    }
}
