//! Joins the records of an image, for which numpy needs a mask of all their bytes.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::column::Column;
use crate::objects::Object;

const WORD: usize = size_of::<i64>();

/// Puts the parts of each message together. Twin: `image.columns.encode.joined`.
#[pyfunction]
pub fn join_parts<'py>(
    parts: Vec<(Object<'py>, Object<'py>)>,
    sizes: Object<'py>,
) -> PyResult<Bound<'py, PyBytes>> {
    let (py, sizes) = (sizes.py(), Column::<i64>::of(sizes)?);
    let mut total = 0;
    let mut room = Vec::with_capacity(sizes.len());
    for size in sizes.cells() {
        room.push(total..total + size.get() as usize);
        total += size.get() as usize;
    }
    let misfit = || PyValueError::new_err("the sizes do not fit the parts");
    PyBytes::new_with(py, total, |out| {
        for (content, sizes) in parts {
            let sizes = Column::<i64>::of(sizes)?;
            let places = room.iter_mut().zip(sizes.cells().iter().map(|size| size.get() as usize));
            if let Ok(text) = content.cast::<PyBytes>() {
                let mut text = text.as_bytes();
                for (room, size) in places.filter(|(_, size)| *size > 0) {
                    let (own, rest) = text.split_at_checked(size).ok_or_else(misfit)?;
                    out[room.clone()][..size].copy_from_slice(own);
                    (text, room.start) = (rest, room.start + size);
                }
                continue;
            }
            for ((room, size), word) in places.zip(Column::<i64>::of(content)?.cells()) {
                let (out, bytes) = (&mut out[room.clone()], word.get().to_le_bytes());
                match out.first_chunk_mut::<WORD>() {
                    Some(whole) => *whole = bytes, // The next parts overwrite the surplus.
                    None => out[..size].copy_from_slice(&bytes[..size]),
                }
                room.start += size;
            }
        }
        if room.iter().all(|room| room.start == room.end) { Ok(()) } else { Err(misfit()) }
    })
}
