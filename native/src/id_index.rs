//! Looks up ids in Python's `base.containers.id_index.IdIndex`. Twin: its method `get`.

use std::cell::Cell;
use std::hint::black_box;

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};

use crate::column::{Column, packed};
use crate::objects::{Object, attr};
use crate::tree::SideTable;

pub struct IdIndex<'py> {
    pages: SideTable<'py>,
    page_bits: u32,
    empty: i32,
    firsts: Column<'py, i64>,
    chunks: Bound<'py, PyList>,
}

impl<'py> IdIndex<'py> {
    /// Creates the view. The index must not change while the view exists.
    pub fn of(index: &Object<'py>) -> PyResult<Self> {
        let (pages, page_bits, empty, firsts, chunks) = attr!(index.tables).extract()?;
        Ok(Self { pages: SideTable(pages), page_bits, empty, firsts: Column::of(firsts)?, chunks })
    }

    #[inline]
    pub fn get(&self, id: usize) -> PyResult<i32> {
        if let Some(page) = self.pages.get(id >> self.page_bits)? {
            let page = Column::<i32>::of(page)?;
            let value = page.get(id % page.len());
            if value != self.empty {
                return Ok(value);
            }
        }
        self.scattered(id as i64)
    }

    fn scattered(&self, id: i64) -> PyResult<i32> {
        let firsts = self.firsts.cells();
        let after = firsts.partition_point(|first| first.get() <= id);
        let Some(number) = after.checked_sub(1) else { return Ok(self.empty) };
        let (ids, values) = self.chunks.get_item(number)?.extract()?;
        let (ids, values) = (Column::<i64>::of(ids)?, Column::<i32>::of(values)?);
        let (first, last) = (firsts[number].get(), ids.len() - 1);
        let end = firsts.get(after).unwrap_or(&ids.cells()[last]).get();
        let share = id.abs_diff(first) as f64 / end.abs_diff(first) as f64;
        let guess = last.min((share * ids.len() as f64) as usize);
        black_box(values.get(guess)); // The processor fetches both arrays at the same time.
        Ok(search_near(ids.cells(), id, guess).map_or(self.empty, |at| values.get(at)))
    }
}

/// Searches in a growing window around a guess. Block reports ask for ids that are far apart, so
/// most steps of a binary search in the whole chunk would miss the processor's cache.
fn search_near(ids: &[Cell<i64>], id: i64, guess: usize) -> Option<usize> {
    let mut radius = 2;
    loop {
        let (low, high) = (guess.saturating_sub(radius), (ids.len() - 1).min(guess + radius));
        if (ids[low].get()..=ids[high].get()).contains(&id) || radius >= ids.len() {
            return ids[low..=high].binary_search_by_key(&id, Cell::get).ok().map(|at| low + at);
        }
        radius *= 8;
    }
}

/// Returns the value of each id, in the form that `array.frombytes` takes.
#[pyfunction]
pub fn find_ids<'py>(index: Object<'py>, ids: Vec<usize>) -> PyResult<Bound<'py, PyBytes>> {
    let view = IdIndex::of(&index)?;
    let values = ids.into_iter().map(|id| view.get(id)).collect::<PyResult<Vec<_>>>()?;
    Ok(packed(index.py(), &values))
}
