//! `hdfsd.base._native`: the optional extension. Everything here has a twin in Python, which
//! defines the behaviour (docs/contributors/native.md).

mod access;
mod audit;
mod batch;
mod block_changes;
mod block_map;
mod block_tokens;
#[path = "datanode/change_reports.rs"]
mod change_reports;
mod client;
mod column;
mod editor;
mod edits;
#[path = "namenode/file_keys.rs"]
mod file_keys;
mod frames;
mod gathering;
mod helpers;
#[path = "namenode/history.rs"]
mod history;
mod id_index;
#[path = "namenode/inheritance.rs"]
mod inheritance;
mod input;
mod journal;
mod listing;
#[path = "namenode/located.rs"]
mod located;
mod locations;
mod messages;
mod objects;
mod outcome;
mod output;
mod packets;
#[path = "namenode/past.rs"]
mod past;
#[path = "datanode/pipeline_reply.rs"]
mod pipeline_reply;
mod privacy;
mod private_frames;
#[path = "namenode/ranking.rs"]
mod ranking;
mod read_runs;
mod reads;
mod relay;
mod replay;
mod replica_lists;
mod replica_reads;
#[path = "datanode/replica_writes.rs"]
mod replica_writes;
mod reports;
mod requests;
mod retry_cache;
mod run;
mod sending;
mod socket_jobs;
mod sockets;
#[path = "namenode/sparse.rs"]
mod sparse;
mod status;
#[path = "namenode/striping.rs"]
mod striping;
mod summary;
mod system_calls;
#[path = "datanode/token_checks.rs"]
mod token_checks;
mod tree;
#[path = "datanode/write_requests.rs"]
mod write_requests;
mod writes;

// `batch` takes its locks from here, so that native/models can give it those of loom.
use std::sync;

use pyo3::exceptions::PyImportError;
use pyo3::prelude::*;

#[pymodule(gil_used = true)]
fn _native(module: &Bound<PyModule>) -> PyResult<()> {
    if std::env::var_os("HDFSD_NATIVE").is_some_and(|value| value == "0") {
        return Err(PyImportError::new_err("HDFSD_NATIVE=0 turns it off"));
    }
    // hatch_build.py passes the version of the package.
    module.add("VERSION", option_env!("HDFSD_VERSION").unwrap_or(""))?;
    module.add_class::<retry_cache::RetryCache>()?;
    module.add_class::<sending::Replies>()?;
    module.add_class::<sockets::Sockets>()?;
    module.add_class::<privacy::Privacy>()?;
    module.add_class::<private_frames::PrivateFrames>()?;
    module.add_function(wrap_pyfunction!(journal::read_batch, module)?)?;
    module.add_function(wrap_pyfunction!(client::call_frame, module)?)?;
    module.add_function(wrap_pyfunction!(client::split_replies, module)?)?;
    module.add_function(wrap_pyfunction!(frames::walk_frames, module)?)?;
    module.add_function(wrap_pyfunction!(id_index::find_ids, module)?)?;
    module.add_function(wrap_pyfunction!(replay::replay, module)?)?;
    module.add_function(wrap_pyfunction!(requests::split_calls, module)?)?;
    module.add_function(wrap_pyfunction!(reads::get_file_info, module)?)?;
    module.add_function(wrap_pyfunction!(listing::get_listing, module)?)?;
    module.add_function(wrap_pyfunction!(summary::get_content_summary, module)?)?;
    module.add_function(wrap_pyfunction!(locations::get_block_locations, module)?)?;
    module.add_function(wrap_pyfunction!(writes::change, module)?)?;
    module.add_function(wrap_pyfunction!(reports::take_replicas, module)?)?;
    module.add_function(wrap_pyfunction!(packets::chunk_crcs, module)?)?;
    module.add_function(wrap_pyfunction!(replica_lists::list_replicas, module)?)?;
    module.add_function(wrap_pyfunction!(replica_lists::encode_report, module)?)?;
    module.add_class::<relay::Relay>()?;
    module.add_function(wrap_pyfunction!(change_reports::encode_changes, module)?)?;
    module.add_class::<write_requests::NewBlock>()?;
    module.add_class::<token_checks::TokenChecks>()?;
    module.add_function(wrap_pyfunction!(replica_writes::create_replica, module)?)?;
    module.add_function(wrap_pyfunction!(replica_writes::rename_replica, module)?)?;
    module.add_class::<read_runs::ReadGrants>()?;
    module.add_class::<read_runs::ReadRuns>()?;
    module.add_function(wrap_pyfunction!(replica_reads::open_replica, module)?)?;
    module.add_function(wrap_pyfunction!(replica_reads::close_replica, module)?)?;
    module.add_function(wrap_pyfunction!(replica_reads::send_packets, module)?)?;
    module.add_function(wrap_pyfunction!(replica_reads::send_ranges, module)?)?;
    Ok(())
}
