//! The WRAP frames of an RPC connection with Kerberos and privacy. Twin: `rpc.sasl_frames`, which
//! also handles incomplete frames and every error.

use pyo3::prelude::*;

use crate::input::Input;
use crate::output::Output;
use crate::rpc::privacy::Privacy;
use crate::rpc::run::write_frame;

/// The start of an RpcSaslProto: the state WRAP, and the tag of the token.
const WRAP: &[u8] = &[0x10, 5, 0x1a];
/// An estimate of the bytes that a frame and its token add to the data.
const OVERHEAD_BYTES: usize = 128;

#[pyclass(frozen)]
pub struct PrivateFrames {
    privacy: Py<Privacy>,
    /// The delimited RPC headers of the frames that this end and its peer send.
    header: Vec<u8>,
    peer_header: Vec<u8>,
    frame_bytes_max: usize,
}

#[pymethods]
impl PrivateFrames {
    #[new]
    fn new(
        privacy: Py<Privacy>,
        header: &[u8],
        peer_header: &[u8],
        frame_bytes_max: usize,
    ) -> Self {
        Self { privacy, header: header.into(), peer_header: peer_header.into(), frame_bytes_max }
    }

    pub fn wrap(&self, data: &[u8]) -> Vec<u8> {
        let mut frame = Vec::with_capacity(data.len() + OVERHEAD_BYTES);
        write_frame(&mut frame, |out| {
            out.extend_from_slice(&self.header);
            out.delimited(|message| {
                message.extend_from_slice(WRAP);
                message.delimited(|token| self.privacy.get().write_token(token, data));
            });
        });
        frame
    }

    /// Returns the content of the valid frames at the start of `data`, and the size of the frames.
    fn unwrap(&self, data: &[u8]) -> (Vec<u8>, usize) {
        let (privacy, mut input) = (self.privacy.get(), Input(data));
        let (mut content, mut size) = (vec![], 0);
        while let Some(piece) = self.next_token(&mut input).and_then(|token| privacy.unwrap(token))
        {
            content.extend_from_slice(&piece);
            size = data.len() - input.0.len();
        }
        (content, size)
    }
}

impl PrivateFrames {
    /// Returns the content if `data` is exactly the next frame, which it remains until `consume`.
    pub fn peek(&self, data: &[u8]) -> Option<Vec<u8>> {
        let mut input = Input(data);
        self.privacy.get().peek(self.next_token(&mut input).filter(|_| input.0.is_empty())?)
    }

    pub fn consume(&self) {
        self.privacy.get().consume();
    }

    fn next_token<'a>(&self, input: &mut Input<'a>) -> Option<&'a [u8]> {
        let size = input.u32()? as usize;
        let mut body = Input(input.take(size).filter(|_| size <= self.frame_bytes_max)?);
        body.expect(&self.peer_header)?;
        let mut message = Input(body.delimited()?);
        message.expect(WRAP)?;
        message.delimited().filter(|_| message.0.is_empty())
    }
}
