//! Reads a client's request for a new block, and derives the request for the next node.
//! Twin: `BlockWrite` in `datanode.writes.block_write`.

use std::net::Ipv4Addr;

use prost::Message;
use pyo3::prelude::*;

use crate::datanode::token_checks::{Access, TokenChecks};
use crate::input::Input;

/// The version of the protocol and the operation WRITE_BLOCK.
const OPERATION: [u8; 3] = [0, 28, 80];
const PIPELINE_SETUP_CREATE: i32 = 6;
const WRITE: i32 = 2;
/// The first values of StorageTypeProto, from 1 on. Replicas of other types are left to Python.
const STORAGE_TYPES: [&str; 3] = ["DISK", "SSD", "ARCHIVE"];
/// A ChecksumProto for CRC32C of 512 bytes.
const USUAL_CHECKSUM: [u8; 5] = [0x08, 2, 0x10, 0x80, 4];
const REQUEST_BYTES_MAX: usize = 16 << 10;

#[derive(Message)]
struct Request {
    #[prost(message, required, tag = 1)]
    header: Header,
    #[prost(bytes, repeated, tag = 2)]
    targets: Vec<Vec<u8>>,
    #[prost(int32, required, tag = 4)]
    stage: i32,
    #[prost(uint32, required, tag = 5)]
    pipeline_size: u32,
    #[prost(uint64, required, tag = 6)]
    bytes_min: u64,
    #[prost(uint64, required, tag = 7)]
    bytes_max: u64,
    #[prost(uint64, required, tag = 8)]
    latest_stamp: u64,
    #[prost(bytes, required, tag = 9)]
    checksum: Vec<u8>,
    #[prost(message, optional, tag = 10)]
    caching: Option<Caching>,
    #[prost(int32, optional, tag = 11)]
    storage_type: Option<i32>,
    #[prost(int32, repeated, packed = "false", tag = 12)]
    target_types: Vec<i32>,
    #[prost(bool, optional, tag = 13)]
    is_lazy: Option<bool>,
    #[prost(bool, optional, tag = 14)]
    pinning: Option<bool>,
    #[prost(bool, repeated, packed = "false", tag = 15)]
    target_pinnings: Vec<bool>,
    #[prost(string, optional, tag = 16)]
    storage_id: Option<String>,
    #[prost(string, repeated, tag = 17)]
    target_ids: Vec<String>,
}

#[derive(Message)]
struct Header {
    #[prost(message, required, tag = 1)]
    base: BaseHeader,
    #[prost(string, required, tag = 2)]
    client: String,
}

#[derive(Message)]
struct BaseHeader {
    #[prost(message, required, tag = 1)]
    block: Block,
    #[prost(message, required, tag = 2)]
    token: Token,
}

#[derive(Message)]
struct Block {
    #[prost(string, required, tag = 1)]
    pool_id: String,
    #[prost(int64, required, tag = 2)]
    id: i64,
    #[prost(uint64, required, tag = 3)]
    stamp: u64,
    #[prost(uint64, optional, tag = 4)]
    bytes: Option<u64>,
}

#[derive(Message)]
struct Token {
    #[prost(bytes, required, tag = 1)]
    identifier: Vec<u8>,
    #[prost(bytes, required, tag = 2)]
    password: Vec<u8>,
    #[prost(bytes, required, tag = 3)]
    kind: Vec<u8>,
    #[prost(bytes, required, tag = 4)]
    service: Vec<u8>,
}

#[derive(Message)]
struct Caching {
    #[prost(bool, optional, tag = 1)]
    drop_behind: Option<bool>,
    #[prost(int64, optional, tag = 2)]
    readahead: Option<i64>,
}

#[derive(Message)]
struct Target {
    #[prost(message, optional, tag = 1)]
    id: Option<TargetId>,
}

#[derive(Message)]
struct TargetId {
    #[prost(string, optional, tag = 1)]
    ip: Option<String>,
    #[prost(string, optional, tag = 2)]
    host: Option<String>,
    #[prost(string, optional, tag = 3)]
    uuid: Option<String>,
    #[prost(uint32, optional, tag = 4)]
    data_port: Option<u32>,
    #[prost(uint32, optional, tag = 5)]
    info_port: Option<u32>,
    #[prost(uint32, optional, tag = 6)]
    ipc_port: Option<u32>,
}

/// An ordinary request. `_native.pyi` describes the fields.
#[pyclass(frozen)]
pub struct NewBlock {
    #[pyo3(get)]
    message: Vec<u8>,
    #[pyo3(get)]
    pool_id: String,
    block_id: i64,
    #[pyo3(get)]
    targets: Vec<(String, u16)>,
    #[pyo3(get)]
    for_mirror: Vec<u8>,
    token: Token,
    storage_types: Vec<i32>,
    storage_ids: Vec<String>,
}

#[pymethods]
impl NewBlock {
    /// Reads one delimited request, after which no bytes may follow.
    #[staticmethod]
    fn parse(received: &[u8]) -> Option<Self> {
        let mut input = Input(received);
        let message = input.delimited().filter(|all| all.len() <= REQUEST_BYTES_MAX)?;
        let mut request = Request::decode(message).ok()?;
        let storage_types = [&[request.storage_type.unwrap_or(1)], &*request.target_types].concat();
        // Encoding the request again shows that no field is missing, repeated or unknown.
        let is_ordinary = input.0.is_empty()
            && request.encode_to_vec() == message
            && request.stage == PIPELINE_SETUP_CREATE
            && request.latest_stamp <= request.header.base.block.stamp
            && request.checksum == USUAL_CHECKSUM
            && !(request.header.client.is_empty() || request.is_lazy() || request.pinning())
            && storage_types
                .iter()
                .all(|&kind| (1..=STORAGE_TYPES.len()).contains(&(kind as usize)));
        if !is_ordinary {
            return None;
        }
        let block = &request.header.base.block;
        Some(Self {
            message: message.into(),
            pool_id: block.pool_id.clone(),
            block_id: block.id,
            targets: request.targets.iter().map(|one| address(one)).collect::<Option<_>>()?,
            storage_types,
            storage_ids: request.storage_id.iter().chain(&request.target_ids).cloned().collect(),
            for_mirror: request.pass_on().unwrap_or_default(),
            token: request.header.base.token,
        })
    }

    fn is_allowed(&self, checks: &TokenChecks, now_ms: i64) -> bool {
        let access = Access {
            pool_id: &self.pool_id,
            block_id: self.block_id,
            mode: WRITE,
            storage_types: &self.storage_types,
            storage_ids: &self.storage_ids,
        };
        checks.allow(&self.token.identifier, &self.token.password, &access, now_ms)
    }
}

impl Request {
    /// Turns the request into that for the next node, if there is one, and encodes the operation.
    fn pass_on(&mut self) -> Option<Vec<u8>> {
        take_first(&mut self.targets)?;
        self.storage_type = take_first(&mut self.target_types).or(self.storage_type);
        self.storage_id = take_first(&mut self.target_ids).or(self.storage_id.take());
        self.pinning = take_first(&mut self.target_pinnings).or(Some(false));
        Some([&OPERATION[..], &self.encode_length_delimited_to_vec()].concat())
    }
}

fn take_first<T>(items: &mut Vec<T>) -> Option<T> {
    (!items.is_empty()).then(|| items.remove(0))
}

/// Returns the IPv4 address and the data port of a DatanodeInfoProto with all required fields.
fn address(target: &[u8]) -> Option<(String, u16)> {
    let id = Target::decode(target).ok()?.id?;
    id.host.and(id.uuid).and(id.info_port).and(id.ipc_port)?;
    Some((id.ip.filter(|ip| ip.parse::<Ipv4Addr>().is_ok())?, id.data_port?.try_into().ok()?))
}
