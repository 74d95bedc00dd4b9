//! Receives calls, forms runs of them, and sends their replies. Read `run` first.

pub mod audit;
pub mod client;
pub mod privacy;
pub mod private_frames;
pub mod requests;
pub mod run;
pub mod sending;
pub mod socket_jobs;
pub mod sockets;
