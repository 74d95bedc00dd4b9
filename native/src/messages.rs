//! The requests of ClientProtocol that the extension answers; proto/ defines them.
//!
//! Required fields are options here, because a request that lacks one must be declined.

use prost::Message;

use crate::outcome::{Outcome, present};

#[derive(Message)]
pub struct GetFileInfo {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
}

#[derive(Message)]
pub struct GetListing {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(bytes, optional, tag = "2")]
    pub start_after: Option<Vec<u8>>,
    #[prost(bool, optional, tag = "3")]
    pub need_location: Option<bool>,
}

#[derive(Message)]
pub struct GetBlockLocations {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(int64, optional, tag = "2")]
    pub offset: Option<i64>,
    #[prost(int64, optional, tag = "3")]
    pub length: Option<i64>,
}

#[derive(Message)]
pub struct Create {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(message, optional, tag = "2")]
    pub masked: Option<Mode>,
    #[prost(string, optional, tag = "3")]
    pub client_name: Option<String>,
    #[prost(uint32, optional, tag = "4")]
    pub flags: Option<u32>,
    #[prost(bool, optional, tag = "5")]
    pub create_parent: Option<bool>,
    #[prost(uint32, optional, tag = "6")]
    pub replication: Option<u32>,
    #[prost(int64, optional, tag = "7")]
    pub block_size: Option<i64>,
    #[prost(int32, repeated, packed = "false", tag = "8")]
    pub crypto_versions: Vec<i32>,
    #[prost(message, optional, tag = "9")]
    pub unmasked: Option<Mode>,
}

#[derive(Message)]
pub struct Mkdirs {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(message, optional, tag = "2")]
    pub masked: Option<Mode>,
    #[prost(bool, optional, tag = "3")]
    pub create_parent: Option<bool>,
    #[prost(message, optional, tag = "4")]
    pub unmasked: Option<Mode>,
}

#[derive(Message)]
pub struct Delete {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(bool, optional, tag = "2")]
    pub recursive: Option<bool>,
}

/// The request of rename, or with the last two fields that of rename2.
#[derive(Message)]
pub struct Rename {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(string, optional, tag = "2")]
    pub dst: Option<String>,
    #[prost(bool, optional, tag = "3")]
    pub overwrite: Option<bool>,
    #[prost(bool, optional, tag = "4")]
    pub moves_to_trash: Option<bool>,
}

#[derive(Message)]
pub struct SetPermission {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(message, optional, tag = "2")]
    pub permission: Option<Mode>,
}

/// The request for a file's first block, without wishes about its DataNodes.
#[derive(Message)]
pub struct AddBlock {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(string, optional, tag = "2")]
    pub client_name: Option<String>,
    #[prost(int64, optional, tag = "5")]
    pub file_id: Option<i64>,
}

#[derive(Message)]
pub struct Complete {
    #[prost(string, optional, tag = "1")]
    pub src: Option<String>,
    #[prost(string, optional, tag = "2")]
    pub client_name: Option<String>,
    #[prost(message, optional, tag = "3")]
    pub last: Option<ExtendedBlock>,
    #[prost(int64, optional, tag = "4")]
    pub file_id: Option<i64>,
}

#[derive(Message)]
pub struct ExtendedBlock {
    #[prost(string, optional, tag = "1")]
    pub pool: Option<String>,
    #[prost(int64, optional, tag = "2")]
    pub id: Option<i64>,
    #[prost(int64, optional, tag = "3")]
    pub stamp: Option<i64>,
    #[prost(int64, optional, tag = "4")]
    pub length: Option<i64>,
}

#[derive(Clone, Copy, Message)]
pub struct Mode {
    #[prost(uint32, optional, tag = "1")]
    pub perm: Option<u32>,
}

/// Returns the mode of a new inode. The unmasked mode counts only below a default ACL, but must be
/// valid.
pub fn mode_of(masked: Option<Mode>, unmasked: Option<Mode>) -> Outcome<u16> {
    if let Some(unmasked) = unmasked {
        present(unmasked.perm)?;
    }
    Ok(present(present(masked)?.perm)? as u16 & 0o1777)
}
