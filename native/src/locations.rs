//! Answers getBlockLocations, and locates the files of listings. Twins:
//! `namenode.services.client_reads` and `BlockManager.located_block`.
//!
//! The event loop looks up a few numbers for each block. The replies are ten times as large, and
//! any thread can encode them from these numbers (`sending`). Python prepares the bytes of each
//! storage once for the consecutive calls of one host.

use std::ops::Range;

use hashbrown::HashMap;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;

use crate::access::READ;
use crate::block_map::{BlockMap, WIDTH};
use crate::block_tokens::Template;
use crate::edits::Block;
use crate::messages::GetBlockLocations;
use crate::objects::{Object, call};
use crate::outcome::{Outcome, present, require};
use crate::output::Output;
use crate::reads::{Reader, Reading};
use crate::requests::exactly;
use crate::run::{Call, Run, write_frame};
use crate::sending::{Encode, frames_or_replies};
use crate::tree::{Row, Tree, total_length};

/// The most blocks of a file that the extension handles. Python locates larger files in steps.
const BLOCKS_MAX: usize = 1000;
/// TokenProto with four empty fields.
const NO_TOKEN: &[u8] = b"\x0a\0\x12\0\x1a\0\x22\0";
/// Estimates of the encoded size of a block without its replicas, and of a replica without texts.
const BLOCK_BYTES: usize = 100;
const REPLICA_BYTES: usize = 10;

/// Answers a run of calls. It declines a file whose access time is older than `atime_min_ms`,
/// because updating it is an edit. `tokens` is the template of block tokens, if they are on.
#[pyfunction]
#[pyo3(signature = (run, reading, locations, address, atime_min_ms, tokens=None))]
pub fn get_block_locations<'py>(
    run: Run<'py>,
    reading: Reading<'py>,
    locations: Object<'py>,
    address: Object<'py>,
    atime_min_ms: Option<i64>,
    tokens: Option<Object<'py>>,
) -> PyResult<(usize, Object<'py>)> {
    let py = locations.py();
    let mut reader = Reader::of(reading)?;
    let mut locator = Locator::of(locations, address)?;
    locator.found.tokens = tokens.as_ref().map(Template::of).transpose()?;
    let count = run.each_call(|call| {
        let request: GetBlockLocations = present(exactly(call.parameter))?;
        let (offset, length) = (present(request.offset)?, present(request.length)?);
        require(offset >= 0 && length > 0)?;
        let place = reader.resolve(call, request.src())?;
        let Reader { tree, who, .. } = &mut reader;
        let row = tree.file_at(&place)?;
        who.check(tree, row, READ)?;
        // An attribute may keep even the superuser from reading.
        require(!tree.xattrs.has(row)?)?;
        require(atime_min_ms.is_none_or(|least| tree.atimes.get(row) >= least))?;
        locator.set_reader(run.own_address(call)?)?;
        let file = locator.look_up(&closed_blocks(tree, row)?, offset, length)?;
        Ok(locator.found.add_reply(call, run.state_id, file))
    })?;
    Ok((count, frames_or_replies(py, locator.found)?))
}

/// Returns the blocks of a closed, replicated file that is not too large.
pub fn closed_blocks(tree: &mut Tree, row: Row) -> Outcome<Vec<Block>> {
    require(!tree.open_files.has(row)?)?;
    tree.layout(row)?;
    let blocks = tree.blocks(row)?;
    require(blocks.len() <= BLOCKS_MAX && blocks.iter().all(|block| block.length > 0))?;
    Ok(blocks)
}

/// All data that the replies of a run need.
#[derive(Default)]
struct Found {
    pool: String,
    /// The seed for the random order of replicas at the same distance.
    seed: u64,
    tokens: Option<Template>,
    /// Each reply's range of `headers`, and its file.
    replies: Vec<(Range<usize>, File)>,
    headers: Vec<u8>,
    blocks: Vec<Located>,
    storages: Vec<Storage>,
    size: usize,
}

/// One located file.
struct File {
    length: i64,
    /// The range of `Found::blocks` with the blocks that the call asks for, and the last one.
    blocks: Range<usize>,
    /// An estimate of the encoded size.
    size: usize,
}

struct Located {
    block: Block,
    offset: i64,
    is_wanted: bool,
    /// The indexes into `Found::storages`.
    holders: [Option<usize>; WIDTH],
}

struct Storage {
    distance: u8,
    node: Vec<u8>,
    kind: i64,
    id: String,
}

pub struct Locator<'py> {
    blocks: BlockMap<'py>,
    locations: Object<'py>,
    address: Object<'py>,
    /// The index into `Found::storages` of each storage that was prepared for this address.
    prepared: HashMap<i32, usize>,
    found: Found,
}

impl<'py> Locator<'py> {
    /// Creates a locator for the reader at an address.
    pub fn of(locations: Object<'py>, address: Object<'py>) -> PyResult<Self> {
        let (pool, seed, tables) = call!(locations, for_locating()).extract()?;
        let found = Found { pool, seed, ..Found::default() };
        Ok(Self {
            blocks: BlockMap::of(&tables)?,
            locations,
            address,
            prepared: HashMap::new(),
            found,
        })
    }

    /// Orders the next replicas for the reader at another address, if there is one.
    pub fn set_reader(&mut self, address: Option<Object<'py>>) -> PyResult<()> {
        if let Some(address) = address {
            if address.ne(&self.address)? {
                self.address = address;
                self.prepared.clear();
            }
        }
        Ok(())
    }

    /// Writes the LocatedBlocksProto of a whole file, without tokens.
    pub fn write_whole(&mut self, out: &mut Vec<u8>, blocks: &[Block]) -> Outcome {
        self.found.blocks.clear();
        let file = self.look_up(blocks, 0, i64::MAX)?;
        let mut random = fastrand::Rng::with_seed(self.found.seed);
        self.found.write_file(out, &file, &mut random);
        self.found.seed = random.get_seed();
        Ok(())
    }

    fn look_up(&mut self, blocks: &[Block], offset: i64, length: i64) -> Outcome<File> {
        let (first, mut start, mut size) = (self.found.blocks.len(), 0_i64, 0);
        for (index, block) in blocks.iter().enumerate() {
            let end = present(start.checked_add(block.length))?;
            let is_wanted = end > offset && start - offset < length;
            let copies = usize::from(is_wanted) + usize::from(index + 1 == blocks.len());
            if copies > 0 {
                size += copies * self.locate(block.id, start, is_wanted)?;
            }
            start = end;
        }
        Ok(File { length: total_length(blocks), blocks: first..self.found.blocks.len(), size })
    }

    /// Looks up one block and returns its approximate encoded size. Declines a block without
    /// replicas.
    fn locate(&mut self, id: i64, offset: i64, is_wanted: bool) -> Outcome<usize> {
        let row = self.blocks.row(id)?;
        let indexes = {
            let mut holders = self.blocks.holders(row);
            [(); WIDTH].map(|()| holders.next())
        };
        present(indexes[0])?;
        let mut size = BLOCK_BYTES + self.found.tokens.as_ref().map_or(0, Template::size);
        let mut holders = [None; WIDTH];
        for (holder, index) in holders.iter_mut().zip(indexes.into_iter().flatten()) {
            let place = *holder.insert(self.prepare(index)?);
            let storage = &self.found.storages[place];
            size += REPLICA_BYTES + storage.node.len() + storage.id.len();
        }
        let (length, stamp) = (self.blocks.lengths.get(row), self.blocks.stamps.get(row));
        let block = Block { id, length, stamp };
        self.found.blocks.push(Located { block, offset, is_wanted, holders });
        Ok(size)
    }

    /// Returns the place of a storage in `Found::storages`.
    fn prepare(&mut self, index: i32) -> Outcome<usize> {
        if let Some(&place) = self.prepared.get(&index) {
            return Ok(place);
        }
        let prepared = call!(self.locations, prepared_location(index, &self.address));
        let (distance, node, kind, id): (_, PyBackedBytes, _, _) = present(prepared.extract()?)?;
        let place = self.found.storages.len();
        self.found.storages.push(Storage { distance, node: node.to_vec(), kind, id });
        self.prepared.insert(index, place);
        Ok(place)
    }
}

impl Encode for Found {
    fn size(&self) -> usize {
        self.size
    }

    fn encode(&self, frames: &mut Vec<u8>) {
        let mut random = fastrand::Rng::with_seed(self.seed);
        let mut located_blocks = vec![];
        for (header, file) in &self.replies {
            located_blocks.clear();
            self.write_file(&mut located_blocks, file, &mut random);
            write_frame(frames, |frame| {
                frame.extend_from_slice(&self.headers[header.clone()]);
                frame.delimited(|response| response.bytes(1, &located_blocks));
            });
        }
    }
}

impl Found {
    /// Adds the reply to a call, and returns its approximate size.
    fn add_reply(&mut self, call: &Call, state_id: Option<i64>, file: File) -> usize {
        let start = self.headers.len();
        call.write_header(&mut self.headers, state_id);
        let size = file.size + self.headers.len() - start;
        self.replies.push((start..self.headers.len(), file));
        self.size += size;
        size
    }

    /// Writes a LocatedBlocksProto.
    fn write_file(&self, out: &mut Vec<u8>, file: &File, random: &mut fastrand::Rng) {
        let blocks = &self.blocks[file.blocks.clone()];
        let mut last = Vec::with_capacity(file.size / blocks.len().max(1));
        out.number(1, file.length);
        for located in blocks {
            last.clear();
            self.write_block(&mut last, located, random);
            if located.is_wanted {
                out.bytes(2, &last);
            }
        }
        out.number(3, 0); // underConstruction
        if !blocks.is_empty() {
            out.bytes(4, &last);
        }
        out.number(5, (!blocks.is_empty()).into()); // isLastBlockComplete
    }

    /// Writes a LocatedBlockProto.
    fn write_block(&self, out: &mut Vec<u8>, located: &Located, random: &mut fastrand::Rng) {
        let holders = located.holders.iter().flatten();
        let mut storages: Vec<_> = holders.map(|&place| &self.storages[place]).collect();
        random.shuffle(&mut storages);
        storages.sort_by_key(|storage| storage.distance);

        out.message(1, |block| {
            block.bytes(1, self.pool.as_bytes());
            block.number(2, located.block.id);
            block.number(3, located.block.stamp);
            block.number(4, located.block.length);
        });
        out.number(2, located.offset);
        storages.iter().for_each(|storage| out.bytes(3, &storage.node));
        out.number(4, 0); // corrupt
        match &self.tokens {
            Some(tokens) => out.message(5, |token| tokens.write(token, located.block.id)),
            None => out.bytes(5, NO_TOKEN),
        }
        out.bytes(6, &[0; WIDTH][..storages.len()]); // isCached
        storages.iter().for_each(|storage| out.number(7, storage.kind));
        storages.iter().for_each(|storage| out.bytes(8, storage.id.as_bytes()));
    }
}
