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
    let mut requests = Requests::new(request.clone(), frame_bytes_max)?;
    let (mut input, mut size) = (Input(data), 0);
    while let Some(call) = requests.next(&mut input)? {
        events.append(call)?;
        size = data.len() - input.0.len();
    }
    Ok(size)
}

/// A builder of `rpc.connection.Request`s. Consecutive requests share their equal parts.
pub struct Requests<'py> {
    class: Object<'py>,
    /// `tuple.__new__`, because the `__new__` of a named tuple is a slower Python function.
    new_tuple: Object<'py>,
    frame_bytes_max: usize,
    client: Bound<'py, PyBytes>,
    context: Bound<'py, PyBytes>,
    /// The request header of the last call.
    pub method: Bound<'py, PyBytes>,
}

impl<'py> Requests<'py> {
    pub fn new(class: Object<'py>, frame_bytes_max: usize) -> PyResult<Self> {
        let tuple = class.py().get_type::<PyTuple>();
        let [client, context, method] = [b""; 3].map(|empty| PyBytes::new(class.py(), empty));
        let new_tuple = attr!(tuple.__new__);
        Ok(Self { class, new_tuple, frame_bytes_max, client, context, method })
    }

    /// Reads the next call, if it is whole and ordinary.
    pub fn next(&mut self, input: &mut Input) -> PyResult<Option<Object<'py>>> {
        let Some((header, method, parameter)) = next_call(input, self.frame_bytes_max) else {
            return Ok(None);
        };
        if let Some(context) = header.context.as_deref() {
            let is_known = !context.is_empty() && context == self.context.as_bytes();
            if !is_known && exactly(context).is_none_or(|new: CallerContext| new.text.is_none()) {
                return Ok(None);
            }
        }
        update(&mut self.context, header.context());
        update(&mut self.client, header.client_id());
        update(&mut self.method, method);
        let retries = header.retry_count.unwrap_or(RETRY_COUNT_NONE);
        let Self { class, new_tuple, client, method, context, .. } = &*self;
        let fields = (header.call_id, client, retries, header.state_id, method, parameter, context);
        new_tuple.call1((class, fields)).map(Some)
    }
}

fn update(last: &mut Bound<PyBytes>, now: &[u8]) {
    if last.as_bytes() != now {
        *last = PyBytes::new(last.py(), now);
    }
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
