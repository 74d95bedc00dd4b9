//! Transfers and reports the replicas of a DataNode. Read `relay` first.

pub mod gathering;
pub mod packet_writer;
pub mod pipeline_reply;
mod read_packets;
pub mod read_runs;
pub mod relay;
pub mod replica_lists;
pub mod replica_reads;
pub mod stream;
pub mod token_checks;
pub mod turnstile;
pub mod write_requests;
