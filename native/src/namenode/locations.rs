//! Answers getBlockLocations, and locates the files of listings. Twins:
//! `namenode.services.client_reads` and `BlockManager.located_block`.
//!
//! The event loop looks up a few numbers for each block. The replies are ten times as large, and
//! any thread can encode them from these numbers (`located`). Each storage is ranked and encoded
//! once for the consecutive calls of one host.

use hashbrown::HashMap;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyList};

use crate::messages::GetBlockLocations;
use crate::namenode::access::READ;
use crate::namenode::block_map::{BlockMap, STORED, WIDTH};
use crate::namenode::block_tokens::Signers;
use crate::namenode::edits::Block;
use crate::namenode::located::{File, Found, Holder, Located};
use crate::namenode::ranking::{AVOIDED_RANK, Ranking};
use crate::namenode::reads::{Reader, Reading, Target};
use crate::namenode::sparse::Sparse;
use crate::namenode::tree::{FILE, Row, Tree};
use crate::objects::{Object, attr, call};
use crate::outcome::{Outcome, attempted, present, require};
use crate::output::Output;
use crate::rpc::requests::exactly;
use crate::rpc::run::Run;
use crate::rpc::sending::frames_or_replies;

/// The most blocks of a file that the extension handles. Python locates larger files in steps.
const BLOCKS_MAX: usize = 1000;
const XATTR_SECURITY: u8 = 2;
/// The bits of a block's state that are all clear once it is complete (`blockmap.STATE`).
const STATE: u8 = 0x0f;

/// Answers a run of calls. It declines a file whose access time is older than `atime_min_ms`,
/// because updating it is an edit. If block tokens are on, `tokens` has the first caller's
/// template, and the function that returns the template of a user.
#[pyfunction]
#[pyo3(signature = (run, reading, locations, address, atime_min_ms, tokens=None))]
pub fn get_block_locations<'py>(
    run: Run<'py>,
    reading: Reading<'py>,
    locations: Object<'py>,
    address: Object<'py>,
    atime_min_ms: Option<i64>,
    tokens: Option<(Object<'py>, Object<'py>)>,
) -> PyResult<(usize, Object<'py>)> {
    let py = locations.py();
    let mut reader = Reader::of(reading)?;
    let mut locator = Locator::of(locations, address)?;
    let mut signers = tokens.map(|(first, of_user)| Signers::new(first, of_user));
    let count = run.each_call(|call| {
        let request: GetBlockLocations = present(exactly(call.parameter))?;
        let (offset, length) = (present(request.offset)?, present(request.length)?);
        require(offset >= 0 && length > 0)?;
        let target = present(reader.resolve(call, request.src())?)?;
        let (Reader { tree, who, .. }, row) = (&mut reader, target.row);
        require(tree.kinds.get(row) == FILE)?;
        who.check(tree, row, READ)?;
        require_no_security_xattr(tree, row)?;
        let is_recent = atime_min_ms.is_none_or(|least| tree.atimes.get(row) >= least);
        require(is_recent || target.snapshot.is_some())?;
        locator.set_reader(run.own_address(call)?)?;
        let mut file = locator.look_up(&mut reader, &target, row, (offset, length))?;
        require(file.is_located)?;
        file.tokens = signers.as_mut().map(|signers| signers.of(call)).transpose()?;
        Ok(locator.found.add_reply(call, run.state_id, file))
    })?;
    Ok((count, frames_or_replies(py, locator.found)?))
}

/// Declines a file with an attribute that may keep even the superuser from reading.
fn require_no_security_xattr(tree: &Tree, file: Row) -> Outcome {
    let Some(xattrs) = tree.xattrs.get(file)? else { return Ok(()) };
    if xattrs.is_exact_instance_of::<PyBytes>() {
        return Ok(());
    }
    for xattr in xattrs.try_iter()? {
        let xattr = xattr?;
        require(attr!(xattr.namespace).extract::<u8>()? != XATTR_SECURITY)?;
    }
    Ok(())
}

pub struct Locator<'py> {
    blocks: BlockMap<'py>,
    /// The tables of `BlockMap::unusual`.
    unusual: [Sparse<'py>; 3],
    /// The rows of blocks with random ids, by id.
    other_rows: Bound<'py, PyDict>,
    ranking: Ranking<'py>,
    /// The index into `Found::storages` of each storage that was prepared for this address.
    prepared: HashMap<i32, usize>,
    found: Found,
}

impl<'py> Locator<'py> {
    /// Creates a locator for the reader at an address.
    pub fn of(locations: Object<'py>, address: Object<'py>) -> PyResult<Self> {
        let (pool, seed, tables) = call!(locations, for_locating()).extract()?;
        let blocks = BlockMap::of(&tables)?;
        Ok(Self {
            unusual: blocks.unusual.each_ref().map(Sparse::of),
            other_rows: attr!(locations._blocks._others).cast_into()?,
            blocks,
            ranking: Ranking::of(locations, address)?,
            prepared: HashMap::with_capacity(8),
            found: Found::new(pool, seed),
        })
    }

    /// Orders the next replicas for the reader at another address, if there is one.
    pub fn set_reader(&mut self, address: Option<Object<'py>>) -> PyResult<()> {
        if let Some(address) = address
            && address.ne(&self.ranking.address)?
        {
            self.ranking = Ranking::of(self.ranking.locations.clone(), address)?;
            self.prepared.clear();
        }
        Ok(())
    }

    /// Writes the locations of a listed file as a field of its status, without tokens. Returns the
    /// number of replicas that count towards the limit of the listing.
    pub fn write_whole(
        &mut self,
        out: &mut Vec<u8>,
        reader: &mut Reader,
        directory: &Target,
        row: Row,
    ) -> Outcome<usize> {
        let file = self.look_up(reader, directory, row, (0, i64::MAX))?;
        require(file.is_located || reader.observed_txid.is_none())?;
        out.long_message(12, |out| self.found.take_file(out, &file));
        Ok(file.blocks.len() * file.width)
    }

    /// Looks up the blocks in a range of a file, which is `target` or one of its children.
    fn look_up(
        &mut self,
        reader: &mut Reader,
        target: &Target,
        row: Row,
        (offset, length): (i64, i64),
    ) -> Outcome<File> {
        let Reader { tree, stripings, observed_txid, .. } = reader;
        let (blocks, layout) = (tree.blocks(row)?, tree.any_layout(row)?);
        require(blocks.len() <= BLOCKS_MAX)?;
        // Python answers with an empty first block even if the range starts after it.
        require(offset == 0 || blocks.first().is_none_or(|block| block.length > 0))?;
        let mut file = self.found.begin_file();
        if let Some(zone) = &target.zone {
            zone.write_key(&mut self.found.fields, 6, tree, row)?;
        }
        let striping = stripings.get(&tree.namespace, layout.ec_policy_id)?;
        if let Some(striping) = striping {
            self.found.fields.bytes(7, &striping.message);
        }
        let units = striping.map(|striping| striping.units());
        file.width = units.unwrap_or(layout.replication as usize);
        let mut has_begun = offset == 0;
        for (index, block) in blocks.iter().enumerate() {
            require(block.length >= 0)?;
            let (start, end) = (file.length, present(file.length.checked_add(block.length))?);
            has_begun |= end > offset;
            let is_wanted = has_begun && start - offset < length;
            if is_wanted || index + 1 == blocks.len() {
                let (block_row, located) = self.locate(block.id, units)?;
                file.is_located &= !located.holders.is_empty();
                file.is_located &= !(located.is_corrupt && observed_txid.is_some());
                if let Some(striping) = striping {
                    let holders = &self.found.holders[located.holders.clone()];
                    let known = holders.iter().fold(0u32, |bits, holder| bits | 1 << holder.unit);
                    let needed = striping.used_data_units(located.block.length);
                    file.is_located &= i64::from(known.count_ones()) >= needed;
                }
                file.is_last_complete = self.blocks.states.get(block_row) & STATE == 0;
                self.found.blocks.push(Located { offset: start, is_wanted, ..located });
            }
            file.length = end;
        }
        let writer = tree.open_files.get(row)?;
        // Python decides whether a file still grows in a snapshot, which an xattr may say.
        require(
            target.snapshot.is_none() || (writer.is_none() && tree.xattrs.get(row)?.is_none()),
        )?;
        file.is_open = writer.is_some();
        match (writer, blocks.last()) {
            (Some(writer), Some(last)) if attr!(writer.last_open).is_truthy()? => {
                (file.length, file.is_last_complete) = (file.length - last.length, false);
            }
            (None, Some(_)) => file.is_last_complete = true,
            _ => {}
        }
        (file.blocks.end, file.fields.end) = (self.found.blocks.len(), self.found.fields.len());
        Ok(file)
    }

    /// Looks up a block, or a group with this number of units, and returns its row too.
    fn locate(&mut self, id: i64, units: Option<usize>) -> Outcome<(Row, Located)> {
        let sequential =
            if units.is_none() { self.blocks.find(id)? } else { self.blocks.find_group(id)? };
        let row = match sequential {
            Some(row) => row,
            None => present(self.other_rows.get_item(id)?)?.extract()?,
        };
        let (first, mut is_corrupt) = (self.found.holders.len(), false);
        let added = match units {
            Some(units) => self.add_units(row, units),
            None => self.add_replicas(row, 0),
        };
        if attempted(added)?.is_some() {
            self.found.sort_holders(first, units.is_none());
        } else {
            self.found.holders.truncate(first);
            let Ranking { locations, address, .. } = &self.ranking;
            let offered: Vec<(u8, Object)>;
            (offered, is_corrupt) = call!(locations, offered(row, address)).extract()?;
            for (unit, storage) in offered {
                self.add_holder(attr!(storage.index).extract()?, unit)?;
            }
        }
        let at = self.blocks.entry(row);
        let block =
            Block { id, length: self.blocks.lengths.get(at), stamp: self.blocks.stamps.get(at) };
        let (holders, is_group) = (first..self.found.holders.len(), units.is_some());
        Ok((row, Located { block, offset: 0, is_wanted: false, is_corrupt, is_group, holders }))
    }

    /// Adds the storages of a group's units. Declines if readers should avoid one.
    fn add_units(&mut self, group: Row, units: usize) -> Outcome {
        require(self.blocks.states.get(group) & STATE == 0)?;
        let first = self.found.holders.len();
        for (unit, row) in (0..).zip(group + 1..=group + units) {
            if self.blocks.states.get(row) & STORED != 0 {
                self.add_replicas(row, unit)?;
            }
        }
        require(self.found.holders[first..].iter().all(|holder| holder.rank < AVOIDED_RANK))
    }

    /// Adds the storages that have or receive a block. Declines if one is corrupt or not offered.
    fn add_replicas(&mut self, row: Row, unit: u8) -> Outcome {
        let [further, corrupt, open] = &mut self.unusual;
        if let Some(construction) = open.get(row)? {
            for replica in attr!(construction.replicas).cast_into::<PyList>()? {
                self.add_holder(attr!(replica.storage.index).extract()?, unit)?;
            }
            return Ok(());
        }
        require(corrupt.get(row)?.is_none())?;
        let further: Vec<i32> =
            further.get(row)?.map_or(Ok(vec![]), |indexes| indexes.extract())?;
        let slots: [_; WIDTH] =
            std::array::from_fn(|slot| self.blocks.slots.get(row * WIDTH + slot) - 1);
        let mut indexes = slots.into_iter().filter(|index| *index >= 0).chain(further);
        indexes.try_for_each(|index| self.add_holder(index, unit))
    }

    #[inline]
    fn add_holder(&mut self, index: i32, unit: u8) -> Outcome {
        let place = self.prepared.get(&index).copied().map_or_else(|| self.prepare(index), Ok)?;
        self.found.holders.push(Holder { place, unit, rank: self.found.storages[place].rank });
        Ok(())
    }

    /// Adds a storage to `Found::storages`, and returns its place there.
    fn prepare(&mut self, index: i32) -> Outcome<usize> {
        let place = self.found.storages.len();
        self.found.storages.push(self.ranking.storage(index)?);
        self.prepared.insert(index, place);
        Ok(place)
    }
}
