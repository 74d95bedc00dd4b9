//! The names of all inodes, by row. Twin: the list of `base.containers.name_column`.
//!
//! A row takes 16 bytes, which hold a short name entirely. A longer name is a stem in which a few
//! consecutive bytes are replaced. Programs number their files, so many names share one stem.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use pyo3::exceptions::PyIndexError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList, PySlice};

use crate::column::{Column, Row};
use crate::objects::Object;

const PATCH_BYTES: usize = 10;
/// The length that marks a name of this size or more. Such names are in `Names::long`.
const LONG: usize = u8::MAX as usize;
const COUNT_BYTES: usize = size_of::<u32>();
const SLOT_STEP: usize = 4;
const RECENT_BITS: u32 = 10;

/// Room in which a name is put together.
pub type Buffer = [u8; LONG];
pub const BUFFER: Buffer = [0; LONG];

#[derive(Clone, Copy, Default)]
struct Entry {
    /// The place of the stem in the shelf for this length.
    slot: u32,
    length: u8,
    patch_at: u8,
    patch: [u8; PATCH_BYTES],
}

impl Entry {
    fn has_stem(&self) -> bool {
        (PATCH_BYTES + 1..LONG).contains(&self.length.into())
    }

    fn shelf(&self) -> usize {
        usize::from(self.length).div_ceil(SLOT_STEP)
    }

    fn slot_bytes(&self) -> usize {
        COUNT_BYTES + self.shelf() * SLOT_STEP
    }

    fn start(&self) -> usize {
        self.slot as usize * self.slot_bytes()
    }

    fn patched(mut self, name: &[u8], at: usize) -> Self {
        let size = name.len().min(PATCH_BYTES);
        self.patch[..size].copy_from_slice(&name[at..at + size]);
        Self { patch_at: at as u8, ..self }
    }
}

/// Slots of one size. Each has the number of rows that use it, and a stem. Free slots are reused,
/// so nothing ever has to be compacted.
#[derive(Clone, Default)]
struct Shelf {
    slots: Vec<u8>,
    free: Vec<u32>,
}

#[pyclass(module = "hdfsd.base._native", sequence)]
pub struct Names {
    entries: Vec<Entry>,
    shelves: Vec<Shelf>,
    long: BTreeMap<Row, Box<[u8]>>,
    /// The latest stem for each `pattern`. Its slot may have been freed or reused since.
    recent: Vec<Entry>,
}

/// Hashes a name without the values of its digits.
fn pattern(name: &[u8]) -> usize {
    let kept = name.iter().map(|byte| if byte.is_ascii_digit() { b'0' } else { *byte });
    let hash = kept.fold(0u64, |hash, byte| hash.rotate_left(5) ^ u64::from(byte));
    (hash.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> (u64::BITS - RECENT_BITS)) as usize
}

impl Names {
    pub fn get<'a>(&'a self, row: Row, buffer: &'a mut Buffer) -> &'a [u8] {
        let entry = &self.entries[row];
        match entry.length.into() {
            length @ ..=PATCH_BYTES => &entry.patch[..length],
            LONG => &self.long[&row],
            length => {
                buffer[..length].copy_from_slice(self.stem(entry));
                buffer[entry.patch_at.into()..][..PATCH_BYTES].copy_from_slice(&entry.patch);
                &buffer[..length]
            }
        }
    }

    pub fn set(&mut self, row: Row, name: &[u8]) {
        let mut entry = Entry { length: name.len().min(LONG) as u8, ..Entry::default() };
        entry = entry.patched(name, 0);
        if entry.has_stem() {
            let key = pattern(name);
            entry = self.like(self.recent[key], name).unwrap_or_else(|| self.store(entry, name));
            self.recent[key] = entry;
        }
        self.replace(row, entry, (name.len() >= LONG).then(|| name.into()));
    }

    fn stem(&self, entry: &Entry) -> &[u8] {
        &self.shelves[entry.shelf()].slots[entry.start() + COUNT_BYTES..][..entry.length.into()]
    }

    /// Changes the number of rows that use a stem, and returns the new number.
    fn count(&mut self, entry: &Entry, change: i32) -> u32 {
        let slot = &mut self.shelves[entry.shelf()].slots[entry.start()..];
        let bytes = slot.first_chunk_mut().expect("a slot begins with its count");
        let count = u32::from_ne_bytes(*bytes).wrapping_add_signed(change);
        *bytes = count.to_ne_bytes();
        count
    }

    /// Returns an entry for the name with the stem of `other`, if that is in use and close enough.
    fn like(&mut self, other: Entry, name: &[u8]) -> Option<Entry> {
        if usize::from(other.length) != name.len() || self.count(&other, 0) == 0 {
            return None;
        }
        let stem = self.stem(&other);
        let common = stem.iter().zip(name).take_while(|(one, two)| one == two).count();
        let end = name.len().min(common + PATCH_BYTES);
        (stem[end..] == name[end..]).then(|| other.patched(name, end - PATCH_BYTES))
    }

    /// Gives an entry a new stem, which no row uses yet.
    fn store(&mut self, mut entry: Entry, stem: &[u8]) -> Entry {
        let Shelf { slots, free } = &mut self.shelves[entry.shelf()];
        entry.slot = free.pop().unwrap_or_else(|| {
            slots.resize(slots.len() + entry.slot_bytes(), 0);
            (slots.len() / entry.slot_bytes() - 1) as u32
        });
        slots[entry.start() + COUNT_BYTES..][..stem.len()].copy_from_slice(stem);
        entry
    }

    fn replace(&mut self, row: Row, entry: Entry, long: Option<Box<[u8]>>) {
        if entry.has_stem() {
            self.count(&entry, 1);
        }
        let former = std::mem::replace(&mut self.entries[row], entry);
        if former.has_stem() && self.count(&former, -1) == 0 {
            self.shelves[former.shelf()].free.push(former.slot);
        }
        if let Some(name) = long {
            self.long.insert(row, name);
        } else if usize::from(former.length) == LONG {
            self.long.remove(&row);
        }
    }

    /// Checks an index from Python. As in a list, a negative one counts from the end.
    fn row(&self, index: isize) -> PyResult<Row> {
        let count = self.entries.len();
        let row = if index < 0 { count.wrapping_add_signed(index) } else { index as Row };
        if row < count { Ok(row) } else { Err(PyIndexError::new_err("no such row")) }
    }

    fn bytes<'py>(&self, py: Python<'py>, index: isize) -> PyResult<Bound<'py, PyBytes>> {
        Ok(PyBytes::new(py, self.get(self.row(index)?, &mut { BUFFER })))
    }
}

#[pymethods]
impl Names {
    #[new]
    fn new() -> Self {
        Self {
            entries: vec![],
            shelves: vec![Shelf::default(); LONG.div_ceil(SLOT_STEP) + 1],
            long: BTreeMap::new(),
            recent: vec![Entry::default(); 1 << RECENT_BITS],
        }
    }

    fn __len__(&self) -> usize {
        self.entries.len()
    }

    fn __getitem__<'py>(&self, index: &Object<'py>) -> PyResult<Object<'py>> {
        let Ok(slice) = index.cast_exact::<PySlice>() else {
            return Ok(self.bytes(index.py(), index.extract()?)?.into_any());
        };
        let part = slice.indices(self.entries.len() as isize)?;
        let rows = (0..part.slicelength as isize).map(|at| part.start + at * part.step);
        Ok(self.take(index.py(), rows.collect())?.into_any())
    }

    fn __setitem__(&mut self, index: isize, name: &[u8]) -> PyResult<()> {
        self.row(index).map(|row| self.set(row, name))
    }

    fn __eq__(this: &Bound<Self>, other: &Object) -> PyResult<bool> {
        this.get_item(PySlice::full(this.py()))?.eq(other)
    }

    /// Lets `copy` and `pickle` treat the column like a list.
    fn __reduce__<'py>(this: &Bound<'py, Self>) -> PyResult<Object<'py>> {
        let parts = (this.get_type(), (), this.py().None(), this.try_iter()?);
        Ok(parts.into_pyobject(this.py())?.into_any())
    }

    fn __sizeof__(&self) -> usize {
        let stems = self.shelves.iter().map(|shelf| shelf.slots.len());
        let long = self.long.values().map(|name| name.len());
        size_of_val(&self.entries[..]) + stems.chain(long).sum::<usize>()
    }

    pub fn append(&mut self, name: &[u8]) {
        self.entries.push(Entry::default());
        self.set(self.entries.len() - 1, name);
    }

    fn extend(this: &Bound<Self>, names: &Object) -> PyResult<()> {
        let names = names.try_iter()?.collect::<PyResult<Vec<_>>>()?;
        let mut this = this.try_borrow_mut()?;
        for name in names {
            this.append(name.extract()?);
        }
        Ok(())
    }

    fn take<'py>(&self, py: Python<'py>, rows: Vec<isize>) -> PyResult<Bound<'py, PyList>> {
        let names = rows.into_iter().map(|row| self.bytes(py, row));
        PyList::new(py, names.collect::<PyResult<Vec<_>>>()?)
    }

    fn copy_rows(&mut self, rows: Vec<isize>, to: Vec<isize>) -> PyResult<()> {
        for (row, to) in rows.into_iter().zip(to) {
            let (row, to) = (self.row(row)?, self.row(to)?);
            self.replace(to, self.entries[row], self.long.get(&row).cloned());
        }
        Ok(())
    }

    /// Returns the index at which a name is, or belongs, among rows that are sorted by name.
    fn place(&self, rows: Object, name: &[u8]) -> PyResult<usize> {
        let (rows, mut buffer) = (Column::<i32>::of(rows)?, BUFFER);
        let mut is_before = |row| name_order(self.get(row as Row, &mut buffer), name).is_lt();
        Ok(rows.cells().partition_point(|row| is_before(row.get())))
    }
}

/// Compares names by signed bytes, as Hadoop does (DFSUtilClient.compareBytes).
pub fn name_order(one: &[u8], other: &[u8]) -> Ordering {
    let words = one.as_chunks::<8>().0.iter().zip(other.as_chunks::<8>().0);
    let equal = 8 * words.take_while(|(one, other)| one == other).count();
    let signed = |byte: &u8| *byte as i8;
    one[equal..].iter().map(signed).cmp(other[equal..].iter().map(signed))
}
