//! Decodes batches of a full block report, and compares them with the block map. Twins: `_decode`
//! and `compare` of `blocks.columns.reported`.

use std::hint::black_box;

use hashbrown::HashMap;
use prost::encoding::decode_varint;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::column::{Column, packed};
use crate::namenode::block_map::{BlockMap, Units, WIDTH};
use crate::namenode::id_index::BATCH_IDS;
use crate::objects::Object;

/// The same values as in `ReplicaState`.
const FINALIZED: i64 = 0;
const TEMPORARY: u64 = 4;
/// The same value as `blockmap.STATE`.
const STATE: u8 = 0x0F;
/// The same values as in `blocks.columns.reported`.
const OTHER: u8 = 0;
const KNOWN: u8 = 1;
const NEW: u8 = 2;

type Bytes<'py> = Bound<'py, PyBytes>;

/// Returns the id, length, stamp and state of up to `count` valid replicas, and their size.
#[pyfunction]
pub fn decode_replicas<'py>(py: Python<'py>, data: &[u8], count: usize) -> (Bytes<'py>, usize) {
    let (mut rest, mut values) = (data, Vec::with_capacity(data.len().min(4 * count)));
    for _ in 0..count {
        let Some((fields, after)) = first_replica(rest) else { break };
        values.extend(fields.map(|field| field as i64));
        rest = after;
    }
    (packed(py, &values), data.len() - rest.len())
}

fn first_replica(mut rest: &[u8]) -> Option<([u64; 4], &[u8])> {
    let mut field = || decode_varint(&mut rest).ok();
    let (zigzag, length, stamp, state) = (field()?, field()?, field()?, field()? & 0xF);
    let id = (zigzag >> 1) ^ (zigzag & 1).wrapping_neg();
    (state <= TEMPORARY).then_some(([id, length & ((1 << 48) - 1), stamp, state], rest))
}

/// Returns the row and the verdict of each decoded replica. The map must have no random ids.
#[pyfunction]
pub fn compare_replicas<'py>(
    replicas: &[u8],
    slot: usize,
    tables: Object<'py>,
    node_of_slot: Object<'py>,
) -> PyResult<(Bytes<'py>, Bytes<'py>)> {
    let blocks = BlockMap::of(&tables)?;
    let (units, nodes) = (blocks.units()?, Column::<i64>::of(node_of_slot)?);
    let values = replicas.as_chunks().0.iter().copied().map(i64::from_ne_bytes);
    let values = Vec::from_iter(values);
    let (mut rows, mut verdicts) = (vec![], vec![]);
    let mut position_of = HashMap::with_capacity(values.len() / 4);
    for batch in values.chunks(4 * BATCH_IDS) {
        let found =
            blocks.replica_rows(&Vec::from_iter(batch.iter().step_by(4).copied()), &units)?;
        // The rows are far apart. Reading them together lets the misses of the cache overlap.
        for &row in found.iter().flatten() {
            let (first, entry) = (blocks.slots.get(row * WIDTH), blocks.entry(row));
            black_box((blocks.states.get(row), units.positions.get(row)));
            black_box((blocks.stamps.get(entry), blocks.lengths.get(entry), first));
        }
        for (replica, row) in batch.as_chunks::<4>().0.iter().zip(found) {
            let mut verdict = OTHER;
            if let Some(row) = row {
                match position_of.insert(row, verdicts.len()) {
                    Some(earlier) => verdicts[earlier] = OTHER,
                    None => verdict = judge(&blocks, &units, row, replica, slot, &nodes)?,
                }
            }
            rows.push(row.map_or(-1, |row| row as i64));
            verdicts.push(verdict);
        }
    }
    Ok((packed(tables.py(), &rows), PyBytes::new(tables.py(), &verdicts)))
}

fn judge(
    blocks: &BlockMap,
    units: &Units,
    row: usize,
    replica: &[i64],
    slot: usize,
    nodes: &Column<i64>,
) -> PyResult<u8> {
    let ([extra, corrupt, _], entry) = (&blocks.unusual, blocks.entry(row));
    let (length, stamp) = (units.length(row, blocks.lengths.get(entry)), blocks.stamps.get(entry));
    let is_equal = stamp >= 0 && replica[1..] == [length, stamp, FINALIZED];
    if !is_equal || blocks.states.get(row) & STATE != 0 || corrupt.has(row)? {
        return Ok(OTHER);
    }
    let further: Vec<usize> = extra.get(row)?.map_or(Ok(vec![]), |list| list.extract())?;
    let first = (0..WIDTH).map(|at| blocks.slots.get(row * WIDTH + at) as usize);
    let mut holders = first.chain(further.iter().map(|index| index + 1));
    Ok(match holders.find(|&holder| nodes.get(holder) == nodes.get(slot)) {
        None => NEW,
        Some(holder) if holder == slot => KNOWN,
        Some(_) => OTHER,
    })
}
