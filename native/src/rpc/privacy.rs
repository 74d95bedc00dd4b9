//! Kerberos' encrypted Wrap tokens (RFC 4121, section 4.2) for aes128-cts-hmac-sha1-96 and
//! aes256-cts-hmac-sha1-96 (RFC 3962). Twin: `gss_wrap` and `gss_unwrap` of MIT's library, which
//! also authenticates the peers and agrees on the key.

use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use aes::cipher::{BlockCipherEncrypt, InnerIvInit, KeyInit};
use aes::{Aes128, Aes256, Block};
use cts::{CbcCs3, Decrypt, Encrypt};
use hmac::{Hmac, Mac};
use pyo3::prelude::*;
use sha1::Sha1;

const BLOCK_BYTES: usize = 16;
const MAC_BYTES: usize = 12;
const WRAP_TOKEN: [u8; 2] = [5, 4];
const SENT_BY_ACCEPTOR: u8 = 1;
const SEALED: u8 = 2;
const ACCEPTOR_SEAL: u64 = 22;
const INITIATOR_SEAL: u64 = 24;
const FOR_ENCRYPTION: u64 = 0xaa;
const FOR_INTEGRITY: u64 = 0x55;

type Header = [u8; 16];

/// One end of a security context.
#[pyclass(frozen)]
pub struct Privacy {
    outgoing: Direction,
    incoming: Direction,
    /// A cipher with a random key, which turns sequence numbers into confounders.
    confounders: Cipher,
}

#[pymethods]
impl Privacy {
    /// Continues a context after the last tokens that the library has made and verified. Returns
    /// `None` unless both ends have used the same key for them.
    #[staticmethod]
    fn after(sent: &[u8], received: &[u8], key: &[u8], random_key: &[u8]) -> Option<Self> {
        let (outgoing, incoming) = (Direction::after(sent, key)?, Direction::after(received, key)?);
        let confounders = Cipher::new(random_key)?;
        let has_one_key = outgoing.flags ^ incoming.flags == SENT_BY_ACCEPTOR;
        has_one_key.then_some(Self { outgoing, incoming, confounders })
    }

    fn wrap(&self, data: &[u8]) -> Vec<u8> {
        let mut token = vec![];
        self.write_token(&mut token, data);
        token
    }

    /// Returns `None` for a token that is not encrypted, was altered, or is not the next one.
    pub fn unwrap(&self, token: &[u8]) -> Option<Vec<u8>> {
        self.peek(token).inspect(|_| self.consume())
    }
}

impl Privacy {
    pub fn write_token(&self, out: &mut Vec<u8>, data: &[u8]) {
        let Direction { cipher, mac, sequence, .. } = &self.outgoing;
        let number = sequence.fetch_add(1, SeqCst);
        let header = self.outgoing.header(0, 0, number);
        out.extend(header);
        let start = out.len();
        out.extend(self.confounders.encrypt_block(number.into()).to_be_bytes());
        out.extend_from_slice(data);
        out.extend(header);
        let signature = mac.clone().chain_update(&out[start..]).finalize().into_bytes();
        cipher.encrypt(&mut out[start..]).expect("a message has at least two blocks");
        out.extend_from_slice(&signature[..MAC_BYTES]);
    }

    /// Verifies and decrypts the next token, which remains the next one until `consume`.
    pub fn peek(&self, token: &[u8]) -> Option<Vec<u8>> {
        let Direction { cipher, mac, sequence, .. } = &self.incoming;
        let (header, body): (&Header, _) = token.split_first_chunk()?;
        let [filler, rotation] = [4, 6].map(|at| u16::from_be_bytes([header[at], header[at + 1]]));
        let number = sequence.load(SeqCst);
        (*header == self.incoming.header(filler, rotation, number)).then_some(())?;
        let overhead = BLOCK_BYTES + usize::from(filler) + header.len() + MAC_BYTES;
        let (body_bytes, data_bytes) = (body.len(), body.len().checked_sub(overhead)?);

        let mut body = body.to_vec();
        body.rotate_left(usize::from(rotation) % body_bytes);
        let (message, signature) = body.split_at_mut(body_bytes - MAC_BYTES);
        cipher.decrypt(message).ok()?;
        mac.clone().chain_update(&*message).verify_truncated_left(signature).ok()?;
        message.ends_with(&self.incoming.header(filler, 0, number)).then_some(())?;
        body.drain(..BLOCK_BYTES);
        body.truncate(data_bytes);
        Some(body)
    }

    pub fn consume(&self) {
        self.incoming.sequence.fetch_add(1, SeqCst);
    }
}

/// The keys and the next sequence number of the tokens from one end to the other.
struct Direction {
    cipher: Cipher,
    mac: Hmac<Sha1>,
    flags: u8,
    sequence: AtomicU64,
}

impl Direction {
    fn after(token: &[u8], key: &[u8]) -> Option<Self> {
        let flags = token.strip_prefix(&WRAP_TOKEN)?.first()? | SEALED;
        let number = u64::from_be_bytes(*token.get(8..)?.first_chunk()?);
        let usage = if flags & SENT_BY_ACCEPTOR == 0 { INITIATOR_SEAL } else { ACCEPTOR_SEAL };
        Some(Self {
            cipher: Cipher::new(&derive(key, usage << 8 | FOR_ENCRYPTION)?)?,
            mac: Hmac::new_from_slice(&derive(key, usage << 8 | FOR_INTEGRITY)?).ok()?,
            flags,
            sequence: number.wrapping_add(1).into(),
        })
    }

    fn header(&self, filler: u16, rotation: u16, number: u64) -> Header {
        let mut header = [0xff; 16];
        header[..2].copy_from_slice(&WRAP_TOKEN);
        header[2] = self.flags;
        header[4..6].copy_from_slice(&filler.to_be_bytes());
        header[6..8].copy_from_slice(&rotation.to_be_bytes());
        header[8..].copy_from_slice(&number.to_be_bytes());
        header
    }
}

/// Derives the key for a constant of five bytes (DK in RFC 3961, section 5.1).
fn derive(key: &[u8], constant: u64) -> Option<Vec<u8>> {
    let cipher = Cipher::new(key)?;
    let first = cipher.encrypt_block(fold(constant));
    let blocks = [first, cipher.encrypt_block(first)].map(u128::to_be_bytes);
    Some(blocks.as_flattened()[..key.len()].to_vec())
}

/// Stretches 40 bits to 128 (n-fold, in the same section). Each copy is rotated by 13 more bits,
/// and the blocks of all copies are added with end-around carry.
fn fold(constant: u64) -> u128 {
    let rotations = (0..BLOCK_BYTES).map(|index| index * 13 % 40);
    let copies = rotations.map(|bits| constant >> bits | constant << (40 - bits));
    let bytes: Vec<u8> = copies.flat_map(|copy| copy.to_be_bytes().into_iter().skip(3)).collect();
    bytes.chunks(BLOCK_BYTES).fold(0_u128, |sum, block| {
        let (sum, carry) = sum.overflowing_add(u128::from_be_bytes(block.try_into().unwrap()));
        sum + u128::from(carry)
    })
}

/// AES with ciphertext stealing and an initial vector of zeros.
enum Cipher {
    Short(Box<Aes128>),
    Long(Box<Aes256>),
}

impl Cipher {
    fn new(key: &[u8]) -> Option<Self> {
        let short = Aes128::new_from_slice(key).map(|aes| Self::Short(aes.into()));
        short.or_else(|_| Aes256::new_from_slice(key).map(|aes| Self::Long(aes.into()))).ok()
    }

    fn encrypt_block(&self, block: u128) -> u128 {
        let mut block = Block::from(block.to_be_bytes());
        match self {
            Self::Short(aes) => aes.encrypt_block(&mut block),
            Self::Long(aes) => aes.encrypt_block(&mut block),
        }
        u128::from_be_bytes(block.into())
    }

    fn encrypt(&self, message: &mut [u8]) -> Result<(), cts::Error> {
        let zeros = &Block::default();
        match self {
            Self::Short(aes) => CbcCs3::inner_iv_init(&**aes, zeros).encrypt(message),
            Self::Long(aes) => CbcCs3::inner_iv_init(&**aes, zeros).encrypt(message),
        }
    }

    fn decrypt(&self, message: &mut [u8]) -> Result<(), cts::Error> {
        let zeros = &Block::default();
        match self {
            Self::Short(aes) => CbcCs3::inner_iv_init(&**aes, zeros).decrypt(message),
            Self::Long(aes) => CbcCs3::inner_iv_init(&**aes, zeros).decrypt(message),
        }
    }
}
