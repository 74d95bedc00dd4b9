//! The frames of calls and of their successful replies. Twin: `calling.client_connection`.

use prost::Message;
use pyo3::prelude::*;
use pyo3::types::{PyList, PyTuple};

use crate::input::Input;
use crate::objects::{Object, attr};
use crate::output::Output;
use crate::rpc::requests::exactly;
use crate::rpc::run::write_frame;

const RPC_PROTOCOL_BUFFER: i64 = 2;
const RPC_FINAL_PACKET: i64 = 0;
const SUCCESS: i32 = 0;

/// The fields of RpcResponseHeaderProto.
#[derive(Message)]
struct Header {
    #[prost(uint32, optional, tag = "1")]
    call_id: Option<u32>,
    #[prost(int32, optional, tag = "2")]
    status: Option<i32>,
    #[prost(uint32, optional, tag = "3")]
    version: Option<u32>,
    #[prost(bytes, optional, tag = "7")]
    client_id: Option<Vec<u8>>,
    #[prost(sint32, optional, tag = "8")]
    retry_count: Option<i32>,
    #[prost(int64, optional, tag = "9")]
    state_id: Option<i64>,
}

/// Encodes the frame of a call. `method` is the request header, prefixed with its length.
#[pyfunction]
pub fn call_frame(
    method: &[u8],
    payload: &[u8],
    client_id: &[u8],
    call_id: i32,
    retry_count: i32,
    state_id: Option<i64>,
) -> Vec<u8> {
    let mut out = Vec::with_capacity(64 + method.len() + payload.len());
    write_frame(&mut out, |out| {
        out.delimited(|header| {
            header.number(1, RPC_PROTOCOL_BUFFER);
            header.number(2, RPC_FINAL_PACKET);
            prost::encoding::sint32::encode(3, &call_id, header);
            header.bytes(4, client_id);
            prost::encoding::sint32::encode(5, &retry_count, header);
            if let Some(state_id) = state_id {
                header.number(8, state_id);
            }
        });
        out.extend_from_slice(method);
        out.varint(payload.len() as u64);
        out.extend_from_slice(payload);
    });
    out
}

/// Appends a `response` to `events` for each whole, successful reply at the start of `data`.
/// Returns the number of bytes that they take.
#[pyfunction]
pub fn split_replies(
    data: &[u8],
    frame_bytes_max: usize,
    response: &Object,
    events: &Bound<PyList>,
) -> PyResult<usize> {
    let tuple = response.py().get_type::<PyTuple>();
    let (mut input, mut size) = (Input(data), 0);
    while let Some((header, payload)) = next_reply(&mut input, frame_bytes_max) {
        let fields = (header.call_id, response.py().None(), payload, header.state_id);
        events.append(attr!(tuple.__new__).call1((response, fields))?)?;
        size = data.len() - input.0.len();
    }
    Ok(size)
}

fn next_reply<'a>(input: &mut Input<'a>, bytes_max: usize) -> Option<(Header, &'a [u8])> {
    let size = input.u32()? as usize;
    let mut body = Input(input.take(size).filter(|_| size <= bytes_max)?);
    let header: Header = exactly(body.delimited()?)?;
    (header.status? == SUCCESS && header.call_id.is_some()).then_some((header, body.delimited()?))
}
