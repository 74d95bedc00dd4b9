//! Ranks and encodes storages for one reader. Twin: `BlockLocations.prepared_location`, which is
//! called for every storage whose rank depends on more than its place in the network.

use pyo3::prelude::*;

use crate::namenode::located::Storage;
use crate::objects::{Object, attr, call};
use crate::outcome::{Outcome, present};

/// The same value as `_AVOIDED_DISTANCE * len(_SPEED_RANKS)`, the least rank of an avoided storage.
pub const AVOIDED_RANK: u8 = 28 * SPEED_RANKS;
const SPEED_RANKS: u8 = 6;

/// The result of `BlockLocations.plain_ranking`.
type Plain<'py> = (Object<'py>, Object<'py>, Object<'py>, Option<i64>);

pub struct Ranking<'py> {
    pub locations: Object<'py>,
    pub address: Object<'py>,
    plain: Option<Plain<'py>>,
}

impl<'py> Ranking<'py> {
    pub fn of(locations: Object<'py>, address: Object<'py>) -> PyResult<Self> {
        Ok(Self { plain: call!(locations, plain_ranking(&address)).extract()?, locations, address })
    }

    /// Returns the storage with an index, or declines if it is not offered.
    pub fn storage(&self, index: i32) -> Outcome<Storage> {
        if let Some(storage) = self.sound_storage(index)? {
            return Ok(storage);
        }
        let prepared = call!(self.locations, prepared_location(index, &self.address));
        let (rank, node, kind, id) = present(prepared.extract()?)?;
        Ok(Storage::new(rank, node, kind, id))
    }

    /// Returns a storage that no reader avoids, if its node's encoded description is up to date.
    fn sound_storage(&self, index: i32) -> PyResult<Option<Storage>> {
        let Some((storages, rack, distance, stale_ms)) = &self.plain else { return Ok(None) };
        let storage = storages.get_item(index)?;
        let node = attr!(storage.node);
        let info = attr!(node.info_bytes);
        if attr!(storage.failed).is_truthy()?
            || attr!(node.suspect).is_truthy()?
            || !attr!(node.connected).is_truthy()?
            || !attr!(node.in_service).is_truthy()?
            || (stale_ms.is_some() && attr!(node.last_update_ms).le(stale_ms)?)
            || attr!(node.info).is_none()
            || info.is_empty()?
        {
            return Ok(None);
        }
        let is_local = attr!(node.ip).eq(&self.address)? || attr!(node.host).eq(&self.address)?;
        let distance: u8 =
            if is_local { 0 } else { distance.call1((attr!(node.location), rack))?.extract()? };
        let (kind, id) = (attr!(storage.storage_type).extract()?, attr!(storage.storage_id));
        Ok(Some(Storage::new(distance * SPEED_RANKS, info.extract()?, kind, id.extract()?)))
    }
}
