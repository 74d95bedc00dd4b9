//! Answers getContentSummary. Twin: `namespace.query.tree_counts`.

use pyo3::prelude::*;

use crate::access::{EXECUTE, READ};
use crate::messages::GetFileInfo;
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, present, require};
use crate::output::Output;
use crate::reads::{Reader, Reading};
use crate::requests::exactly;
use crate::run::{Answered, Call, Handler, Run};
use crate::status::policy_below;
use crate::tree::{DIRECTORY, FILE, Row, SideTable};

/// The cost of a directory, and of each further part of its children, where a file costs 1.
const PART_COST: usize = 5;
const PART_MAX: usize = 1000;
const NO_QUOTA: i64 = -1;

/// Answers calls while their trees together cost less than `step`. Python would pause there.
#[pyfunction]
pub fn get_content_summary<'py>(
    run: Run<'py>,
    reading: Reading<'py>,
    step: usize,
) -> PyResult<Answered<'py>> {
    let ns = &reading.0;
    let (quotas, versions) = (SideTable::of(attr!(ns.quotas))?, attr!(ns.snapshots.versions));
    run.answer(&mut Summary {
        quotas,
        versions: versions.is_truthy()?.then_some(versions),
        deleted_children: SideTable::of(attr!(ns.snapshots.deleted_children))?,
        cost_left: step,
        reader: Reader::of(reading)?,
    })
}

struct Summary<'py> {
    reader: Reader<'py>,
    quotas: SideTable<'py>,
    /// The inodes that have changed since a snapshot, if there are any.
    versions: Option<Object<'py>>,
    deleted_children: SideTable<'py>,
    cost_left: usize,
}

#[derive(Default)]
struct Counts {
    length: i64,
    files: i64,
    directories: i64,
    space: i64,
}

impl Handler for Summary<'_> {
    fn handle(&mut self, call: &Call, response: &mut Vec<u8>) -> Outcome {
        // Both requests consist of a path in their first field.
        let request: GetFileInfo = present(exactly(call.parameter))?;
        let place = self.reader.resolve(call, present(request.src.as_deref())?)?;
        let (tree, top) = (&self.reader.tree, present(place.row)?);
        require(tree.kinds.get(top) == DIRECTORY && policy_below(tree, top)? == 0)?;
        let (inodes_max, space_max) = self.quotas_of(top)?;
        let counts = self.count(top)?;
        response.message(1, |out| {
            let Counts { length, files, directories, space } = counts;
            let totals = [length, files, directories, inodes_max, space, space_max];
            (1..).zip(totals).for_each(|(field, total)| out.number(field, total));
            out.bytes(7, b"");
            // Snapshots add nothing to the trees that are counted here.
            (8..=11).for_each(|field| out.number(field, 0));
            out.bytes(12, b"");
        });
        Ok(())
    }
}

impl Summary<'_> {
    /// Returns the quotas for inodes and space. Declines quotas by storage type.
    fn quotas_of(&self, directory: Row) -> Outcome<(i64, i64)> {
        let Some(quotas) = self.quotas.get(directory)? else { return Ok((NO_QUOTA, NO_QUOTA)) };
        let (inodes, space, types): (i64, i64, Vec<i64>) = present(quotas.extract().ok())?;
        require(types.iter().all(|quota| *quota < 0))?;
        Ok((inodes, space))
    }

    fn count(&mut self, top: Row) -> Outcome<Counts> {
        let (mut counts, mut directories) = (Counts::default(), vec![top]);
        while let Some(directory) = directories.pop() {
            let Reader { tree, who, .. } = &mut self.reader;
            who.check(tree, directory, READ | EXECUTE)?;
            require(!tree.policies.has(directory)? && !self.deleted_children.has(directory)?)?;
            let children = tree.children_of(directory)?;
            let rows = children.as_ref().map_or(&[][..], |column| column.cells());
            let cost = rows.len() + PART_COST * (1 + rows.len() / PART_MAX);
            require(cost < self.cost_left)?;
            self.cost_left -= cost;
            counts.directories += 1;
            for row in rows.iter().map(|row| row.get() as Row) {
                match self.reader.tree.kinds.get(row) {
                    DIRECTORY => directories.push(row),
                    kind => {
                        require(kind == FILE)?;
                        self.count_file(row, &mut counts)?;
                    }
                }
            }
        }
        Ok(counts)
    }

    /// Counts a closed file that has no storage policy and has not changed since a snapshot.
    fn count_file(&mut self, row: Row, counts: &mut Counts) -> Outcome {
        let tree = &mut self.reader.tree;
        let (layout, length) = (tree.layout(row)?, tree.length(row)?);
        require(layout.policy_id == 0 && length >= 0 && !tree.open_files.has(row)?)?;
        if let Some(versions) = &self.versions {
            require(!versions.contains(row)?)?;
        }
        let space = present(length.checked_mul(layout.replication.max(1).into()))?;
        counts.space = present(counts.space.checked_add(space))?;
        counts.length += length; // The length is at most the space, which has not overflowed.
        counts.files += 1;
        Ok(())
    }
}
