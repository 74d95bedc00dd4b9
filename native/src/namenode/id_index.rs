//! Looks up ids in Python's `base.containers.id_index.IdIndex`. Twin: its method `get`.

use std::cell::Cell;
use std::hint::black_box;

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};

use crate::column::{Column, packed};
use crate::namenode::tree::SideTable;
use crate::objects::{Object, attr};

/// The most ids that are worth looking up together.
pub const BATCH_IDS: usize = 64;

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

    pub fn get(&self, id: usize) -> PyResult<i32> {
        match self.in_page(&self.page(id)?, id) {
            Some(value) => Ok(value),
            None => Ok(self.probe(id as i64)?.and_then(|one| one.search()).unwrap_or(self.empty)),
        }
    }

    /// Looks up a few ids together, so that their misses of the processor's cache overlap.
    pub fn get_all(&self, ids: impl ExactSizeIterator<Item = usize>) -> PyResult<Vec<i32>> {
        let (mut values, mut probes) = (Vec::with_capacity(ids.len()), vec![]);
        let (mut number, mut page) = (usize::MAX, None);
        for id in ids {
            if id >> self.page_bits != number {
                (number, page) = (id >> self.page_bits, self.page(id)?);
            }
            let value = self.in_page(&page, id);
            if value.is_none() {
                probes.extend(self.probe(id as i64)?.map(|probe| (values.len(), probe)));
            }
            values.push(value.unwrap_or(self.empty));
        }
        for (_, probe) in &probes {
            black_box((probe.ids.get(probe.guess), probe.values.get(probe.guess)));
        }
        for (at, probe) in &probes {
            values[*at] = probe.search().unwrap_or(self.empty);
        }
        Ok(values)
    }

    fn page(&self, id: usize) -> PyResult<Option<Column<'py, i32>>> {
        self.pages.get(id >> self.page_bits)?.map(Column::of).transpose()
    }

    fn in_page(&self, page: &Option<Column<i32>>, id: usize) -> Option<i32> {
        page.as_ref().map(|page| page.get(id % page.len())).filter(|value| *value != self.empty)
    }

    fn probe(&self, id: i64) -> PyResult<Option<Probe<'py>>> {
        let firsts = self.firsts.cells();
        let after = firsts.partition_point(|first| first.get() <= id);
        let Some(number) = after.checked_sub(1) else { return Ok(None) };
        let (ids, values) = self.chunks.get_item(number)?.extract()?;
        let (ids, values) = (Column::<i64>::of(ids)?, Column::of(values)?);
        let (first, last) = (firsts[number].get(), ids.len() - 1);
        let end = firsts.get(after).unwrap_or(&ids.cells()[last]).get();
        let share = id.abs_diff(first) as f64 / end.abs_diff(first) as f64;
        let guess = last.min((share * ids.len() as f64) as usize);
        Ok(Some(Probe { id, ids, values, guess }))
    }
}

/// The chunk of a scattered id, and the position that the id has if the ids are evenly spread.
struct Probe<'py> {
    id: i64,
    ids: Column<'py, i64>,
    values: Column<'py, i32>,
    guess: usize,
}

impl Probe<'_> {
    /// Searches in a growing window around the guess. Most steps of a binary search in the whole
    /// chunk would miss the cache.
    fn search(&self) -> Option<i32> {
        let (ids, guess, mut radius) = (self.ids.cells(), self.guess, 1);
        loop {
            let (low, high) = (guess.saturating_sub(radius), (ids.len() - 1).min(guess + radius));
            if (ids[low].get()..=ids[high].get()).contains(&self.id) || radius >= ids.len() {
                let at = ids[low..=high].binary_search_by_key(&self.id, Cell::get).ok()?;
                return Some(self.values.get(low + at));
            }
            radius *= 16;
        }
    }
}

/// Returns the value of each id, in the form that `array.frombytes` takes.
#[pyfunction]
pub fn find_ids<'py>(index: Object<'py>, ids: Vec<usize>) -> PyResult<Bound<'py, PyBytes>> {
    let (view, mut values) = (IdIndex::of(&index)?, vec![]);
    for batch in ids.chunks(BATCH_IDS) {
        values.extend(view.get_all(batch.iter().copied())?);
    }
    Ok(packed(index.py(), &values))
}
