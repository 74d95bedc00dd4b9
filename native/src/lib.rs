//! `hdfsd.base._native`: the optional extension. Everything here has a twin in Python, which
//! defines the behaviour (docs/contributors/native.md).

mod batch;
mod column;
mod crash_marks;
mod datanode;
mod file_infos;
mod frames;
mod helpers;
mod image;
mod input;
mod journal;
mod messages;
mod namenode;
mod names;
mod objects;
mod outcome;
mod output;
mod packets;
mod read_packets;
mod rpc;
mod system_calls;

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
    module.add("KNOWN_SETTINGS", namenode::settings::known())?;
    module.add_class::<namenode::retry_cache::RetryCache>()?;
    module.add_class::<names::Names>()?;
    module.add_function(wrap_pyfunction!(crash_marks::mark_crashes, module)?)?;
    module.add_function(wrap_pyfunction!(image::join_parts, module)?)?;
    module.add_class::<rpc::sending::Replies>()?;
    module.add_class::<rpc::sockets::Sockets>()?;
    module.add_class::<rpc::privacy::Privacy>()?;
    module.add_class::<rpc::private_frames::PrivateFrames>()?;
    module.add_function(wrap_pyfunction!(journal::read_batch, module)?)?;
    module.add_function(wrap_pyfunction!(rpc::client::call_frame, module)?)?;
    module.add_function(wrap_pyfunction!(rpc::client::split_replies, module)?)?;
    module.add_function(wrap_pyfunction!(frames::walk_frames, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::access::unlike_directories, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::id_index::find_ids, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::reports::decode_replicas, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::reports::compare_replicas, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::replay::replay, module)?)?;
    module.add_function(wrap_pyfunction!(rpc::requests::split_calls, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::reads::get_file_info, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::listing::get_listing, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::summary::get_content_summary, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::locations::get_block_locations, module)?)?;
    module.add_function(wrap_pyfunction!(namenode::writes::change, module)?)?;
    module.add_function(wrap_pyfunction!(packets::chunk_crcs, module)?)?;
    module.add_function(wrap_pyfunction!(file_infos::listed_infos, module)?)?;
    module.add_function(wrap_pyfunction!(read_packets::verified_data, module)?)?;
    module.add_function(wrap_pyfunction!(datanode::replica_lists::list_replicas, module)?)?;
    module.add_function(wrap_pyfunction!(datanode::replica_lists::encode_report, module)?)?;
    module.add_class::<datanode::relay::Relay>()?;
    module.add_class::<datanode::write_requests::NewBlock>()?;
    module.add_class::<datanode::token_checks::TokenChecks>()?;
    module.add_class::<datanode::read_runs::ReadGrants>()?;
    module.add_class::<datanode::read_runs::ReadRuns>()?;
    module.add_function(wrap_pyfunction!(datanode::replica_reads::open_replica, module)?)?;
    module.add_function(wrap_pyfunction!(datanode::replica_reads::close_replica, module)?)?;
    module.add_function(wrap_pyfunction!(datanode::replica_reads::send_packets, module)?)?;
    module.add_function(wrap_pyfunction!(datanode::replica_reads::send_at_once, module)?)?;
    module.add_function(wrap_pyfunction!(datanode::turnstile::await_sockets, module)?)?;
    Ok(())
}
