//! getFileInfo and getBlockLocations. Twin: `namenode.client_reads`.

use pyo3::prelude::*;

use crate::access::{Principal, READ};
use crate::locations::Locator;
use crate::messages::{GetBlockLocations, GetFileInfo};
use crate::objects::Object;
use crate::outcome::{Outcome, present, require};
use crate::output::Output;
use crate::requests::exactly;
use crate::run::{Answered, Call, Handler, Run};
use crate::status::{policy_below, write_unnamed};
use crate::tree::{Place, Tree, total_length};

/// Python locates more blocks than this in steps.
const BLOCKS_MAX: usize = 1000;

/// The namespace, the caller, and on an observer its last transaction.
pub type Reading<'py> = (Object<'py>, Principal<'py>, Option<i64>);

#[pyfunction]
pub fn get_file_info<'py>(run: Run<'py>, reading: Reading<'py>) -> PyResult<Answered<'py>> {
    run.answer(&mut FileInfo(Reader::of(reading)?))
}

#[pyfunction]
pub fn get_block_locations<'py>(
    run: Run<'py>,
    reading: Reading<'py>,
    blocks: Object<'py>,
    address: Object<'py>,
    atime_min_ms: Option<i64>,
) -> PyResult<Answered<'py>> {
    let locator = Locator::of(blocks, address)?;
    run.answer(&mut BlockLocations { reader: Reader::of(reading)?, locator, atime_min_ms })
}

pub struct Reader<'py> {
    pub tree: Tree<'py>,
    pub who: Principal<'py>,
    observed_txid: Option<i64>,
}

impl<'py> Reader<'py> {
    pub fn of((namespace, who, observed_txid): Reading<'py>) -> PyResult<Self> {
        Ok(Self { tree: Tree::of(&namespace)?, who, observed_txid })
    }

    pub fn resolve<'a>(&mut self, call: &Call, path: &'a str) -> Outcome<Place<'a>> {
        if let Some(observed_txid) = self.observed_txid {
            require(present(call.state_id)? <= observed_txid)?;
        }
        let place = self.tree.place(path)?;
        self.who.check_traverse(&mut self.tree, place.directory)?;
        Ok(place)
    }
}

struct FileInfo<'py>(Reader<'py>);

impl Handler for FileInfo<'_> {
    fn handle(&mut self, call: &Call, response: &mut Vec<u8>) -> Outcome {
        let request: GetFileInfo = present(exactly(call.parameter))?;
        let place = self.0.resolve(call, request.src())?;
        let Some(row) = place.row else { return Ok(()) };
        let policy = policy_below(&self.0.tree, place.directory)?;
        write_unnamed(response, &mut self.0.tree, row, policy)
    }
}

struct BlockLocations<'py> {
    reader: Reader<'py>,
    locator: Locator<'py>,
    /// An older access time has to be updated, which is an edit.
    atime_min_ms: Option<i64>,
}

impl Handler for BlockLocations<'_> {
    fn handle(&mut self, call: &Call, response: &mut Vec<u8>) -> Outcome {
        let request: GetBlockLocations = present(exactly(call.parameter))?;
        let (offset, length) = (present(request.offset)?, present(request.length)?);
        require(offset >= 0 && length > 0)?;
        let place = self.reader.resolve(call, request.src())?;
        let Reader { tree, who, .. } = &mut self.reader;
        let row = tree.file_at(&place)?;
        who.check(tree, row, READ)?;
        // An attribute may keep even the superuser from reading.
        require(!tree.open_files.has(row)? && !tree.xattrs.has(row)?)?;
        require(self.atime_min_ms.is_none_or(|least| tree.atimes.get(row) >= least))?;
        let blocks = tree.blocks(row)?;
        require(blocks.len() <= BLOCKS_MAX && blocks.iter().all(|block| block.length > 0))?;

        response.message(1, |out| {
            out.number(1, total_length(&blocks));
            let (mut start, mut last) = (0_i64, None);
            for (index, block) in blocks.iter().enumerate() {
                let end = present(start.checked_add(block.length))?;
                let is_wanted = end > offset && start - offset < length;
                if is_wanted || index + 1 == blocks.len() {
                    let located = last.insert(self.locator.locate(block.id, start)?);
                    if is_wanted {
                        out.bytes(2, located);
                    }
                }
                start = end;
            }
            out.number(3, 0); // underConstruction
            if let Some(last) = &last {
                out.bytes(4, last);
            }
            out.number(5, last.is_some().into()); // isLastBlockComplete
            Ok(())
        })
    }
}
