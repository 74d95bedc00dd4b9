//! Where the replicas of a complete block are. Twin: `BlockManager.located_block`.
//!
//! Python prepares the bytes of each storage once for a run of calls. Nothing that they show can
//! change during a run, and they are dropped at its end.

use hashbrown::HashMap;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;
use pyo3::types::PyBytes;

use crate::block_map::{BlockMap, WIDTH};
use crate::objects::{Object, call};
use crate::outcome::{Outcome, present, require};
use crate::output::Output;

/// TokenProto with four empty fields.
const NO_TOKEN: &[u8] = b"\x0a\0\x12\0\x1a\0\x22\0";

struct Location<'py> {
    distance: u8,
    node: Bound<'py, PyBytes>,
    storage_type: i64,
    storage_id: PyBackedStr,
}

pub struct Locator<'py> {
    manager: Object<'py>,
    reader: Object<'py>,
    pool: PyBackedStr,
    blocks: BlockMap<'py>,
    prepared: HashMap<i32, Location<'py>>,
    random: fastrand::Rng,
}

impl<'py> Locator<'py> {
    pub fn of(manager: Object<'py>, reader: Object<'py>) -> PyResult<Self> {
        let (pool, seed, tables) = call!(manager, for_locating()).extract()?;
        Ok(Self {
            manager,
            reader,
            pool,
            blocks: BlockMap::of(&tables)?,
            prepared: HashMap::new(),
            random: fastrand::Rng::with_seed(seed),
        })
    }

    /// A LocatedBlockProto. Declines a block without replicas.
    pub fn locate(&mut self, block_id: i64, offset: i64) -> Outcome<Vec<u8>> {
        let row = self.blocks.row(block_id)?;
        let storages: Vec<_> = self.blocks.holders(row).collect();
        require(!storages.is_empty())?;
        storages.iter().try_for_each(|storage| self.prepare(*storage))?;
        let mut locations: Vec<_> =
            storages.iter().map(|storage| &self.prepared[storage]).collect();
        self.random.shuffle(&mut locations);
        locations.sort_by_key(|location| location.distance);

        let mut out = Vec::with_capacity(1024);
        out.message(1, |block| {
            block.bytes(1, self.pool.as_bytes());
            block.number(2, block_id);
            block.number(3, self.blocks.stamps.get(row));
            block.number(4, self.blocks.lengths.get(row));
        });
        out.number(2, offset);
        locations.iter().for_each(|location| out.bytes(3, location.node.as_bytes()));
        out.number(4, 0); // corrupt
        out.bytes(5, NO_TOKEN);
        out.bytes(6, &[0; WIDTH][..locations.len()]); // isCached
        locations.iter().for_each(|location| out.number(7, location.storage_type));
        locations.iter().for_each(|location| out.bytes(8, location.storage_id.as_bytes()));
        Ok(out)
    }

    fn prepare(&mut self, storage: i32) -> Outcome {
        if !self.prepared.contains_key(&storage) {
            let location = call!(self.manager, prepared_location(storage, &self.reader));
            let (distance, node, storage_type, storage_id) = present(location.extract()?)?;
            self.prepared.insert(storage, Location { distance, node, storage_type, storage_id });
        }
        Ok(())
    }
}
