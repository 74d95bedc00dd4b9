//! Answers the calls of a NameNode, and replays its edits. Read `reads` first.

pub mod access;
pub mod block_changes;
pub mod block_map;
pub mod block_tokens;
pub mod creation;
pub mod editor;
pub mod edits;
pub mod file_keys;
pub mod history;
pub mod id_index;
pub mod inheritance;
pub mod listing;
pub mod located;
pub mod locations;
pub mod past;
pub mod ranking;
pub mod reads;
pub mod replay;
pub mod retry_cache;
pub mod sparse;
pub mod status;
pub mod striping;
pub mod summary;
pub mod tree;
pub mod usage;
pub mod writes;
