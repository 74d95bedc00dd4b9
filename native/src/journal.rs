//! Reads a batch of edits for `journal.node.single_batches`. Twin: `journal.node.service`.

use prost::Message;
use pyo3::prelude::*;

use crate::frames::walk_frames;
use crate::outcome::{Outcome, present, require};
use crate::rpc::requests::exactly;
use crate::rpc::run::{Answered, Call, Handler, Run};

/// The fields of JournalRequestProto.
#[derive(Message)]
struct Request {
    #[prost(message, optional, tag = "1")]
    info: Option<Info>,
    #[prost(uint64, optional, tag = "2")]
    first_txid: Option<u64>,
    #[prost(uint32, optional, tag = "3")]
    count: Option<u32>,
    #[prost(bytes, optional, tag = "4")]
    records: Option<Vec<u8>>,
    #[prost(uint64, optional, tag = "5")]
    segment_txid: Option<u64>,
}

/// The fields of RequestInfoProto.
#[derive(Message)]
struct Info {
    #[prost(message, optional, tag = "1")]
    journal: Option<JournalId>,
    #[prost(uint64, optional, tag = "2")]
    epoch: Option<u64>,
    #[prost(uint64, optional, tag = "3")]
    serial: Option<u64>,
    #[prost(int64, optional, tag = "4")]
    committed_txid: Option<i64>,
    #[prost(string, optional, tag = "5")]
    nameservice: Option<String>,
}

/// The fields of JournalIdProto.
#[derive(Message)]
struct JournalId {
    #[prost(string, optional, tag = "1")]
    name: Option<String>,
}

/// The id of the journal, a `journal.node.acceptor.BatchHead`, and the fields of an `Append`.
type Batch = (String, (u64, u64, i64, u64), (u64, u64, Vec<u8>));

/// Returns the first call of the run, if it has the transactions that it announces (J5), and the
/// reply to send once they are durable.
#[pyfunction]
pub fn read_batch(run: Run<'_>) -> PyResult<Option<(Batch, Answered<'_>)>> {
    let mut first = FirstBatch(None);
    let answered = run.answer(&mut first)?;
    Ok(first.0.map(|batch| (batch, answered)))
}

struct FirstBatch(Option<Batch>);

impl Handler for FirstBatch {
    fn handle(&mut self, call: &Call, _response: &mut Vec<u8>) -> Outcome {
        require(self.0.is_none())?;
        self.0 = Some(present(checked(call.parameter))?);
        Ok(())
    }
}

fn checked(parameter: &[u8]) -> Option<Batch> {
    let request: Request = exactly(parameter)?;
    let (info, records, first_txid) = (request.info?, request.records?, request.first_txid?);
    let next_txid = first_txid.checked_add(request.count.filter(|&count| count > 0)?.into())?;
    let committed_txid = info.committed_txid.filter(|&txid| txid >= 0)?;
    let head = (info.epoch?, info.serial?, committed_txid, request.segment_txid?);
    let is_whole = walk_frames(&records, 0, first_txid) == (records.len(), next_txid);
    is_whole.then_some((info.journal?.name?, head, (first_txid, next_txid - 1, records)))
}
