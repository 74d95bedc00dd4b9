//! Answers getFileInfo, and has the code that all reads share. Twin:
//! `namenode.services.client_reads`.

use pyo3::prelude::*;

use crate::access::Principal;
use crate::messages::GetFileInfo;
use crate::objects::Object;
use crate::outcome::{Outcome, present, require};
use crate::requests::exactly;
use crate::run::{Answered, Call, Handler, Run};
use crate::status::{policy_below, write_unnamed};
use crate::tree::{Place, Tree};

/// The namespace, the caller, and on an observer its last transaction.
pub type Reading<'py> = (Object<'py>, Principal<'py>, Option<i64>);

#[pyfunction]
pub fn get_file_info<'py>(run: Run<'py>, reading: Reading<'py>) -> PyResult<Answered<'py>> {
    run.answer(&mut FileInfo(Reader::of(reading)?))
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
        self.who.switch_to(call)?;
        if let Some(observed_txid) = self.observed_txid {
            require(present(call.state_id)? <= observed_txid)?;
        }
        let place = self.tree.place(path)?;
        // Python adds the keys and flags of encryption zones, and erasure coding policies.
        let innermost = place.row.unwrap_or(place.directory);
        require(self.tree.inherited(&self.tree.zones, innermost)?.is_none())?;
        require(self.tree.inherited(&self.tree.coded, innermost)?.is_none())?;
        call.audit_path(path);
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
