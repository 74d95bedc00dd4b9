//! Splits what a connection has received into calls. Twin: `rpc.connection.ServerConnection`.

use prost::Message;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList, PyTuple};

use crate::input::Input;
use crate::objects::{Object, attr};

const RPC_PROTOCOL_BUFFER: i32 = 2;
const RPC_FINAL_PACKET: i32 = 0;
const RETRY_COUNT_NONE: i32 = -1;

/// The fields of RpcRequestHeaderProto.
#[derive(Message)]
struct Header {
    #[prost(int32, optional, tag = "1")]
    kind: Option<i32>,
    #[prost(int32, optional, tag = "2")]
    operation: Option<i32>,
    #[prost(sint32, optional, tag = "3")]
    call_id: Option<i32>,
    #[prost(bytes, optional, tag = "4")]
    client_id: Option<Vec<u8>>,
    #[prost(sint32, optional, tag = "5")]
    retry_count: Option<i32>,
    #[prost(bytes, optional, tag = "7")]
    context: Option<Vec<u8>>,
    #[prost(int64, optional, tag = "8")]
    state_id: Option<i64>,
}

/// The fields of RPCCallerContextProto.
#[derive(Message)]
struct CallerContext {
    #[prost(string, optional, tag = "1")]
    text: Option<String>,
    #[prost(bytes, optional, tag = "2")]
    signature: Option<Vec<u8>>,
}

/// Decodes the message, unless it has further fields, repeats one, or is longer than it has to be.
pub fn exactly<M: Message + Default>(data: &[u8]) -> Option<M> {
    M::decode(data).ok().filter(|message| message.encoded_len() == data.len())
}

/// Appends a `request` to `events` for each whole, ordinary call at the start of `data`.
/// Returns the number of bytes that they take.
#[pyfunction]
pub fn split_calls(
    data: &[u8],
    frame_bytes_max: usize,
    request: &Object,
    events: &Bound<PyList>,
) -> PyResult<usize> {
    let py = request.py();
    let tuple = py.get_type::<PyTuple>();
    // The `__new__` of a named tuple is a slower Python function.
    let new_tuple = attr!(tuple.__new__);
    let (mut input, mut size) = (Input(data), 0);
    let (mut last_client, mut last_method) = (PyBytes::new(py, b""), PyBytes::new(py, b""));
    let mut last_method_bytes: &[u8] = b"";
    let no_context = last_client.clone();
    let mut last_context = no_context.clone();
    while let Some((header, method, parameter)) = next_call(&mut input, frame_bytes_max) {
        let context = match header.context.as_deref() {
            None => &no_context,
            Some(now) if !now.is_empty() && now == last_context.as_bytes() => &last_context,
            Some(now) if exactly(now).is_some_and(|valid: CallerContext| valid.text.is_some()) => {
                last_context = PyBytes::new(py, now);
                &last_context
            }
            Some(_) => break,
        };
        if last_client.as_bytes() != header.client_id() {
            last_client = PyBytes::new(py, header.client_id());
        }
        if last_method_bytes != method {
            (last_method, last_method_bytes) = (PyBytes::new(py, method), method);
        }
        let retries = header.retry_count.unwrap_or(RETRY_COUNT_NONE);
        let Header { call_id, state_id, .. } = header;
        let fields = (call_id, &last_client, retries, state_id, &last_method, parameter, context);
        events.append(new_tuple.call1((request, fields))?)?;
        size = data.len() - input.0.len();
    }
    Ok(size)
}

fn next_call<'a>(input: &mut Input<'a>, bytes_max: usize) -> Option<(Header, &'a [u8], &'a [u8])> {
    let size = input.u32()? as usize;
    let mut body = Input(input.take(size).filter(|_| size <= bytes_max)?);
    let header: Header = exactly(body.delimited()?)?;
    let is_call = (header.kind?, header.operation?) == (RPC_PROTOCOL_BUFFER, RPC_FINAL_PACKET)
        && header.call_id? >= 0
        && header.client_id.is_some();
    is_call.then_some((header, body.delimited()?, body.delimited()?))
}
