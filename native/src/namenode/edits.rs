//! Converts the frequent edits to and from bytes. Twin: `editlog.codec`; format:
//! docs/reference/protocol.md.

use std::str::from_utf8;

use crate::input::Input;

const ADD: u8 = 0;
const RENAME_OLD: u8 = 1;
const DELETE: u8 = 2;
const MKDIR: u8 = 3;
const SET_PERMISSIONS: u8 = 7;
const CLOSE: u8 = 9;
const TIMES: u8 = 13;
const RENAME: u8 = 15;
const CANCEL_DELEGATION_TOKEN: u8 = 20;
const SET_GENSTAMP_V2: u8 = 31;
const ALLOCATE_BLOCK_ID: u8 = 32;
const ADD_BLOCK: u8 = 33;

const NO_BLOCKS: &[u8] = &[0; 4];
pub const NO_ACL: &[u8] = &[0; 4];
const ACL_ENTRY_HAS_NAME: u8 = 0x40;
pub const NO_XATTRS: &[u8] = &[0];
/// The start of a receipt (`editlog.receipts`): the version, the owner, and the length of the
/// client id in hexadecimal digits.
const RECEIPT_HEAD: &[u8] = b"\0\x0ahdfsd.call\x20";
/// The empty reply and the date of issue of a receipt.
const PLAIN_SUCCESS: &[u8] = &[0, 0];
const NO_POLICY: u8 = 0;
/// Names of users and groups up to this size have a length of one byte.
const SHORT_TEXT_MAX: usize = 127;
const FRAME_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Copy, PartialEq)]
pub struct Block {
    pub id: i64,
    pub length: i64,
    pub stamp: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct CallId<'a> {
    pub client: &'a [u8],
    pub number: i32,
}

/// What new files and directories have in common.
pub struct NewInode<'a> {
    pub id: i64,
    pub path: &'a str,
    pub time_ms: i64,
    pub user: &'a str,
    pub group: &'a str,
    pub mode: u16,
    /// The whole ACL, as the edit encodes it.
    pub acl: &'a [u8],
}

pub struct NewFile<'a> {
    pub inode: NewInode<'a>,
    pub replication: i16,
    pub block_size: i64,
    pub ec_policy_id: i8,
    /// The xattrs, as the edit encodes them.
    pub xattrs: &'a [u8],
    pub client_name: &'a str,
    pub client_machine: &'a str,
    pub overwrite: bool,
    pub call: CallId<'a>,
}

pub struct ClosedFile<'a> {
    /// The inode's id is 0, as in Hadoop's logs.
    pub inode: NewInode<'a>,
    pub replication: i16,
    pub block_size: i64,
    pub atime_ms: i64,
    pub blocks: &'a [Block],
}

pub enum Edit<'a> {
    Add(NewFile<'a>),
    Mkdir(NewInode<'a>),
    Delete { path: &'a str, time_ms: i64, call: CallId<'a> },
    Rename { source: &'a str, target: &'a str, overwrite: bool, time_ms: i64, call: CallId<'a> },
    AddBlock { path: &'a str, last_blocks: Vec<Block>, call: CallId<'a> },
    Close { path: &'a str, mtime_ms: i64, atime_ms: i64, blocks: Vec<Block> },
    Times { path: &'a str, mtime_ms: i64, atime_ms: i64 },
    SetPermissions { path: &'a str, mode: u16 },
    Receipt { client: [u8; 16], number: i32, has_changed: bool },
    GenStamp(i64),
    BlockId(i64),
}

// --- decoding ---

const RENAME_OVERWRITE: u8 = 1;

/// Returns the edit with this txid at the start of `data`, and the size of its frame.
pub fn decode(data: &[u8], txid: i64) -> Option<(Edit<'_>, usize)> {
    let size = 1 + Input(data.get(1..)?).u32()? as usize;
    let mut input = Input(data);
    let frame = input.take(size).filter(|_| size <= FRAME_BYTES_MAX)?;
    input.expect(&crc32fast::hash(frame).to_be_bytes())?;
    let mut fields = Input(frame.get(5..)?);
    fields.expect(&txid.to_be_bytes())?;
    let edit = fields.edit(frame[0])?;
    fields.0.is_empty().then_some((edit, size + 4))
}

impl<'a> Input<'a> {
    fn edit(&mut self, opcode: u8) -> Option<Edit<'a>> {
        Some(match opcode {
            ADD => Edit::Add(self.new_file()?),
            MKDIR => {
                let (id, path) = (self.i64()?, self.string()?);
                let (time_ms, _atime_ms) = (self.i64()?, self.i64()?);
                let inode = self.new_inode(id, path, time_ms)?;
                self.expect(NO_XATTRS)?;
                Edit::Mkdir(inode)
            }
            DELETE => {
                Edit::Delete { path: self.string()?, time_ms: self.i64()?, call: self.call()? }
            }
            RENAME | RENAME_OLD => {
                let (source, target, time_ms) = (self.string()?, self.string()?, self.i64()?);
                let option_count = if opcode == RENAME { self.u32()? } else { 0 };
                let overwrite = self.take(option_count as usize)?.contains(&RENAME_OVERWRITE);
                Edit::Rename { source, target, overwrite, time_ms, call: self.call()? }
            }
            ADD_BLOCK => {
                let (path, last_blocks) = (self.string()?, self.last_blocks()?);
                Edit::AddBlock { path, last_blocks, call: self.call()? }
            }
            CLOSE => {
                let (_id, path, _replication) = (self.i64()?, self.string()?, self.u16()?);
                let (mtime_ms, atime_ms, _block_size) = (self.i64()?, self.i64()?, self.i64()?);
                let blocks = (0..self.u32()?).map(|_| self.block()).collect::<Option<_>>()?;
                let _permission = (self.short_text()?, self.short_text()?, self.u16()?);
                Edit::Close { path, mtime_ms, atime_ms, blocks }
            }
            TIMES => {
                Edit::Times { path: self.string()?, mtime_ms: self.i64()?, atime_ms: self.i64()? }
            }
            SET_PERMISSIONS => Edit::SetPermissions { path: self.string()?, mode: self.u16()? },
            CANCEL_DELEGATION_TOKEN => {
                self.expect(RECEIPT_HEAD)?;
                let digits =
                    from_utf8(self.take(32)?).ok().filter(|text| !text.starts_with('+'))?;
                let client = u128::from_str_radix(digits, 16).ok()?.to_be_bytes();
                self.expect(PLAIN_SUCCESS)?;
                let (_time_ms, number) = (self.vlong()?, self.vlong()?.try_into().ok()?);
                let has_changed = self.u8().filter(|outcome| *outcome <= 1)? == 0;
                Edit::Receipt { client, number, has_changed }
            }
            SET_GENSTAMP_V2 => Edit::GenStamp(self.i64()?),
            ALLOCATE_BLOCK_ID => Edit::BlockId(self.i64()?),
            _ => return None,
        })
    }

    fn new_file(&mut self) -> Option<NewFile<'a>> {
        let (id, path, replication) = (self.i64()?, self.string()?, self.u16()? as i16);
        let time_ms = self.i64()?;
        self.expect(&time_ms.to_be_bytes())?;
        let block_size = self.i64()?;
        self.expect(NO_BLOCKS)?;
        let inode = self.new_inode(id, path, time_ms)?;
        let start = self.0;
        self.delimited()?;
        let xattrs = &start[..start.len() - self.0.len()];
        let (client_name, client_machine) = (self.string()?, self.string()?);
        let overwrite = self.u8()? != 0;
        self.expect(&[NO_POLICY])?;
        let ec_policy_id = self.u8()?.try_into().ok()?;
        let call = self.call()?;
        Some(NewFile {
            inode,
            replication,
            block_size,
            ec_policy_id,
            xattrs,
            client_name,
            client_machine,
            overwrite,
            call,
        })
    }

    fn new_inode(&mut self, id: i64, path: &'a str, time_ms: i64) -> Option<NewInode<'a>> {
        let (user, group, mode) = (self.short_text()?, self.short_text()?, self.u16()?);
        let acl = self.acl()?;
        Some(NewInode { id, path, time_ms, user, group, mode, acl })
    }

    fn acl(&mut self) -> Option<&'a [u8]> {
        let start = self.0;
        for _ in 0..self.u32()? {
            if self.u8()? & ACL_ENTRY_HAS_NAME != 0 {
                self.string()?;
            }
        }
        Some(&start[..start.len() - self.0.len()])
    }

    fn string(&mut self) -> Option<&'a str> {
        let size = self.u16()?;
        from_utf8(self.take(size.into())?).ok()
    }

    fn short_text(&mut self) -> Option<&'a str> {
        let size = self.u8().map(usize::from).filter(|size| *size <= SHORT_TEXT_MAX)?;
        from_utf8(self.take(size)?).ok()
    }

    fn call(&mut self) -> Option<CallId<'a>> {
        let size = self.u16()?;
        Some(CallId { client: self.take(size.into())?, number: self.u32()? as i32 })
    }

    fn block(&mut self) -> Option<Block> {
        Some(Block { id: self.i64()?, length: self.i64()?, stamp: self.i64()? })
    }

    /// Reads one or two blocks, whose lengths and stamps are stored as differences from the
    /// previous block.
    fn last_blocks(&mut self) -> Option<Vec<Block>> {
        let count = self.u8().filter(|count| matches!(count, 1 | 2))?;
        let mut block = Block { id: 0, length: 0, stamp: 0 };
        let next = |_| {
            block.id = self.i64()?;
            block.length = block.length.checked_add(self.vlong()?)?;
            block.stamp = block.stamp.checked_add(self.vlong()?)?;
            Some(block)
        };
        (0..count).map(next).collect()
    }

    /// Reads a number like Hadoop's WritableUtils.readVLong.
    fn vlong(&mut self) -> Option<i64> {
        let (size, is_negative) = match self.u8()? {
            first @ 128..136 => (136 - first, true),
            first @ 136..144 => (144 - first, false),
            value => return Some((value as i8).into()),
        };
        let value = self.take(size.into())?.iter().fold(0, |sum, byte| sum << 8 | i64::from(*byte));
        (value >= 0).then_some(if is_negative { !value } else { value })
    }
}

// --- encoding ---

/// The frame of one edit. Its functions give `None` for texts that need a rarer encoding.
pub struct Frame(Vec<u8>);

impl Frame {
    pub fn add(txid: i64, file: &NewFile) -> Option<Vec<u8>> {
        let (inode, mut frame) = (&file.inode, Frame::begin(ADD, txid));
        frame.long(inode.id).string(inode.path)?.raw(&file.replication.to_be_bytes());
        frame.long(inode.time_ms).long(inode.time_ms).long(file.block_size).raw(NO_BLOCKS);
        frame.permission(inode)?.raw(inode.acl).raw(file.xattrs);
        frame.string(file.client_name)?.string(file.client_machine)?;
        frame.raw(&[file.overwrite.into(), NO_POLICY, file.ec_policy_id as u8]).call(file.call)?;
        Some(frame.end())
    }

    pub fn mkdir(txid: i64, inode: &NewInode) -> Option<Vec<u8>> {
        let mut frame = Frame::begin(MKDIR, txid);
        frame.long(inode.id).string(inode.path)?;
        frame
            .long(inode.time_ms)
            .long(inode.time_ms)
            .permission(inode)?
            .raw(inode.acl)
            .raw(NO_XATTRS);
        Some(frame.end())
    }

    pub fn delete(txid: i64, path: &str, time_ms: i64, call: CallId) -> Option<Vec<u8>> {
        let mut frame = Frame::begin(DELETE, txid);
        frame.string(path)?.long(time_ms).call(call)?;
        Some(frame.end())
    }

    /// Encodes the edit of rename, or with `options` that of rename2.
    pub fn rename(
        txid: i64,
        [source, target]: [&str; 2],
        options: Option<&[u8]>,
        time_ms: i64,
        call: CallId,
    ) -> Option<Vec<u8>> {
        let mut frame = Frame::begin(if options.is_some() { RENAME } else { RENAME_OLD }, txid);
        frame.string(source)?.string(target)?.long(time_ms);
        if let Some(options) = options {
            frame.raw(&(options.len() as u32).to_be_bytes()).raw(options);
        }
        frame.call(call)?;
        Some(frame.end())
    }

    pub fn set_permissions(txid: i64, path: &str, mode: u16) -> Option<Vec<u8>> {
        let mut frame = Frame::begin(SET_PERMISSIONS, txid);
        frame.string(path)?.raw(&mode.to_be_bytes());
        Some(frame.end())
    }

    pub fn receipt(txid: i64, call: CallId, time_ms: i64, has_changed: bool) -> Option<Vec<u8>> {
        let mut frame = Frame::begin(CANCEL_DELEGATION_TOKEN, txid);
        let nibbles = call.client.iter().flat_map(|byte| [byte >> 4, byte & 15]);
        let digits = nibbles.map(|nibble| b"0123456789abcdef"[usize::from(nibble)]);
        frame.raw(RECEIPT_HEAD).0.extend(digits);
        frame.raw(PLAIN_SUCCESS).vlong(time_ms)?.vlong(call.number.into())?;
        frame.raw(&[(!has_changed).into()]);
        Some(frame.end())
    }

    /// Encodes the three edits that give a file its first block.
    pub fn first_block(txid: i64, path: &str, block: Block, call: CallId) -> Option<[Vec<u8>; 3]> {
        let mut id = Frame::begin(ALLOCATE_BLOCK_ID, txid);
        id.long(block.id);
        let mut stamp = Frame::begin(SET_GENSTAMP_V2, txid + 1);
        stamp.long(block.stamp);
        let mut added = Frame::begin(ADD_BLOCK, txid + 2);
        added.string(path)?.vlong(1)?.long(block.id).vlong(block.length)?.vlong(block.stamp)?;
        added.call(call)?;
        Some([id, stamp, added].map(Frame::end))
    }

    pub fn close(txid: i64, file: &ClosedFile) -> Option<Vec<u8>> {
        let (inode, mut frame) = (&file.inode, Frame::begin(CLOSE, txid));
        frame.long(inode.id).string(inode.path)?.raw(&file.replication.to_be_bytes());
        frame.long(inode.time_ms).long(file.atime_ms).long(file.block_size);
        frame.raw(&(file.blocks.len() as u32).to_be_bytes());
        for block in file.blocks {
            frame.long(block.id).long(block.length).long(block.stamp);
        }
        frame.permission(inode)?;
        Some(frame.end())
    }

    fn begin(opcode: u8, txid: i64) -> Self {
        let mut frame = Frame(Vec::with_capacity(256));
        frame.raw(&[opcode, 0, 0, 0, 0]).long(txid);
        frame
    }

    fn end(mut self) -> Vec<u8> {
        let length = self.0.len() as u32 - 1;
        self.0[1..5].copy_from_slice(&length.to_be_bytes());
        self.raw(&crc32fast::hash(&self.0).to_be_bytes());
        self.0
    }

    fn raw(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.extend_from_slice(bytes);
        self
    }

    fn long(&mut self, value: i64) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }

    /// Writes a number like Hadoop's WritableUtils.writeVLong. A negative one gives `None`.
    fn vlong(&mut self, value: i64) -> Option<&mut Self> {
        let unused = value.leading_zeros() as u8 / 8;
        match value {
            ..0 => None,
            0..128 => Some(self.raw(&[value as u8])),
            _ => Some(self.raw(&[136 + unused]).raw(&value.to_be_bytes()[unused.into()..])),
        }
    }

    fn sized(&mut self, bytes: &[u8]) -> Option<&mut Self> {
        Some(self.raw(&u16::try_from(bytes.len()).ok()?.to_be_bytes()).raw(bytes))
    }

    /// Writes a string in Java's legacy format. That equals UTF-8 except for NUL and characters
    /// beyond U+FFFF, which give `None`.
    fn string(&mut self, text: &str) -> Option<&mut Self> {
        text.bytes().all(|byte| (1..0xF0).contains(&byte)).then_some(self)?.sized(text.as_bytes())
    }

    fn short_text(&mut self, text: &str) -> Option<&mut Self> {
        (text.len() <= SHORT_TEXT_MAX).then(|| self.raw(&[text.len() as u8]).raw(text.as_bytes()))
    }

    fn permission(&mut self, inode: &NewInode) -> Option<&mut Self> {
        self.short_text(inode.user)?.short_text(inode.group)?;
        Some(self.raw(&inode.mode.to_be_bytes()))
    }

    fn call(&mut self, call: CallId) -> Option<&mut Self> {
        Some(self.sized(call.client)?.raw(&call.number.to_be_bytes()))
    }
}
