//! Handles create and mkdirs. Twins: `namespace.mutate.files`, `namespace.mutate.names`.

use std::iter::repeat_n;

use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::messages::{Create, Mkdirs, Mode, mode_of};
use crate::namenode::access::WRITE;
use crate::namenode::editor::Editor;
use crate::namenode::edits::{Frame, NO_XATTRS, NewFile, NewInode};
use crate::namenode::file_keys::NewKey;
use crate::namenode::inheritance::{Inherited, Modes, inherit};
use crate::namenode::retry_cache::Answer;
use crate::namenode::status::{HAS_CRYPT, HAS_EC, Status, policy_below};
use crate::namenode::striping::for_striped;
use crate::namenode::tree::{DIRECTORY, PATH_BYTES_MAX, Place, Row, plain};
use crate::namenode::writes::{BLOCK_BYTES_MAX, Writer, Writing};
use crate::objects::Object;
use crate::outcome::{Outcome, attempted, present, require};
use crate::output::Output;
use crate::rpc::requests::exactly;
use crate::rpc::run::Call;

/// Bits of CreateFlagProto.
const CREATE: u32 = 1;
const OVERWRITE: u32 = 2;
const LAZY_PERSIST: u32 = 0x10;
const SHOULD_REPLICATE: u32 = 0x80;

/// New files copy this storage policy from their directory, so Python creates them.
const LAZY_PERSIST_ID: i64 = 15;
const NEW_DIRECTORIES_MAX: usize = 8;
/// The same value as in `editlog.limits`.
const REPLICATION_MAX: i64 = (1 << 11) - 1;

impl Writer<'_> {
    pub fn create(&mut self, call: &Call, response: &mut Vec<u8>) -> Outcome {
        let request: Create = present(exactly(call.parameter))?;
        let (replication, block_size) =
            (present(request.replication)?, present(request.block_size)?);
        let limits = &self.limits;
        require(request.flags() & (CREATE | LAZY_PERSIST) == CREATE)?;
        require((limits.block_size_min.max(0)..=BLOCK_BYTES_MAX).contains(&block_size))?;
        require((0..=REPLICATION_MAX).contains(&replication.into()))?;
        require((limits.replication_min..=limits.replication_max).contains(&replication.into()))?;
        let (mut place, parents) = self.resolve_new(call, request.src(), request.create_parent)?;
        self.check_name(&place)?;
        self.check_room(place.directory, [parents.len() as i128 + 1, 0, 0, 0], None)?;
        let tree = &mut self.editor.tree;
        if let Some(replaced) = place.row {
            self.given.who.check(tree, replaced, WRITE)?;
        }
        let zone = tree.inherited(&tree.zones, place.directory)?;
        let policy = policy_below(tree, place.directory)?;
        require(policy != LAZY_PERSIST_ID)?;

        let above = tree.permission(place.directory)?;
        let ec_policy_id = self.ec_policy_id(&request, place.directory)?;
        let of_parents = Modes { masked: above.mode, unmasked: None }.for_parents();
        let own = modes_of(request.masked, request.unmasked)?;
        let wanted = repeat_n((of_parents, true), parents.len()).chain([(own, false)]);
        let inherited = inherit(&self.editor, place.directory, wanted)?;
        let paths = parents.into_iter().chain([request.src()]);
        let mut parents = self.given.new_inodes(&self.editor, paths, &above.group, &inherited);
        let inode = present(parents.pop())?;
        call.audit_permission(inode.user, inode.group, inode.mode);
        let mut file = NewFile {
            inode,
            replication: if ec_policy_id == 0 { present(replication.try_into().ok())? } else { 1 },
            block_size,
            ec_policy_id,
            xattrs: NO_XATTRS,
            client_name: present(request.client_name.as_deref())?,
            client_machine: &self.given.address,
            overwrite: request.flags() & OVERWRITE != 0,
            call: call.id,
        };
        let (mut frames, txid) =
            (self.mkdir_frames(&parents)?, self.next_txid() + parents.len() as i64);
        let mut frame = self.fitting(Frame::add(txid, &file))?;
        let mut key = None;
        if let Some(zone) = zone {
            // A key that was taken can't be put back (P14), so all other checks come first.
            self.editor.check_file(&place, &file)?;
            let take = present(self.given.take_key.as_ref())?;
            file.xattrs = &key.insert(NewKey::take(take, &zone, &request.crypto_versions)?).logged;
            frame = self.fitting(Frame::add(txid, &file))?;
        }
        frames.push(frame);
        if !parents.is_empty() {
            self.editor.add_directories(&place, &parents)?;
            place = self.editor.tree.place(request.src())?;
        }
        let row = self.editor.add_file(&place, &file)?;
        frames.iter().for_each(|frame| self.log(frame));
        if let Some(key) = &key {
            self.editor.tree.xattrs.set(row, &key.xattrs)?;
        }
        let answer = self.editor.write_created(response, row, policy, key, &self.given.success)?;
        self.given.retry.remember(call.id, answer, self.given.now_ms);
        Ok(())
    }

    /// Returns the erasure coding policy that a new file inherits, or 0 if the file is replicated.
    /// Twin: `namespace.mutate.erasure_coding.policy_of_new_file`.
    fn ec_policy_id(&mut self, request: &Create, directory: Row) -> Outcome<i8> {
        let Editor { tree, stripings, .. } = &mut self.editor;
        let name = tree.inherited(&tree.coded, directory)?;
        let Some(name) = name.filter(|_| request.flags() & SHOULD_REPLICATE == 0) else {
            return Ok(0);
        };
        let Some(striping) = stripings.named(&tree.namespace, &name)? else { return Ok(0) };
        require(request.block_size() >= striping.cell_bytes)?;
        Ok(striping.id)
    }

    pub fn mkdirs(&mut self, call: &Call) -> Outcome {
        let request: Mkdirs = present(exactly(call.parameter))?;
        let own = modes_of(request.masked, request.unmasked)?;
        let path = request.src();
        let (place, parents) = self.resolve_new(call, path, request.create_parent)?;
        if let Some(existing) = place.row {
            let found = self.editor.tree.permission(existing)?;
            call.audit_permission(&found.user, &found.group, found.mode);
            require(self.editor.tree.kinds.get(existing) == DIRECTORY)?;
            return self.log_unchanged(call);
        }
        self.check_name(&place)?;
        self.check_room(place.directory, [parents.len() as i128 + 1, 0, 0, 0], None)?;

        let above = self.editor.tree.permission(place.directory)?;
        let wanted = repeat_n((own.for_parents(), true), parents.len()).chain([(own, true)]);
        let inherited = inherit(&self.editor, place.directory, wanted)?;
        call.audit_permission(&self.given.who.user, &above.group, inherited[parents.len()].mode);
        let paths = parents.into_iter().chain([path]);
        let inodes = self.given.new_inodes(&self.editor, paths, &above.group, &inherited);
        let (last, above) = present(inodes.split_last())?;
        let mut frames = self.mkdir_frames(above)?;
        frames.extend(self.with_receipt(call, above.len(), |txid| Frame::mkdir(txid, last))?);
        self.editor.add_directories(&place, &inodes)?;
        self.log_call(call, &frames);
        Ok(())
    }

    fn mkdir_frames(&self, inodes: &[NewInode]) -> Outcome<Vec<Vec<u8>>> {
        let numbered = (self.next_txid()..).zip(inodes);
        numbered.map(|(txid, inode)| self.fitting(Frame::mkdir(txid, inode))).collect()
    }

    /// Resolves the path of a new inode. Returns the place of the first name to create, and the
    /// paths of the missing parents.
    fn resolve_new<'a>(
        &mut self,
        call: &Call,
        path: &'a str,
        create_parent: Option<bool>,
    ) -> Outcome<(Place<'a>, Vec<&'a str>)> {
        require(self.editor.last_inode_id < i64::MAX - NEW_DIRECTORIES_MAX as i64)?;
        let (place, mut parents) = self.first_missing(path)?;
        parents.pop();
        require(present(create_parent)? || parents.is_empty())?;
        call.audit_path(path);
        self.given.who.check_traverse(&mut self.editor.tree, place.directory)?;
        Ok((place, parents))
    }

    /// Returns the place of a path or of its first missing ancestor, and the paths from there down.
    fn first_missing<'a>(&mut self, path: &'a str) -> Outcome<(Place<'a>, Vec<&'a str>)> {
        require(path.len() <= PATH_BYTES_MAX)?;
        let mut missing = vec![path];
        loop {
            if let Some(place) = attempted(self.editor.tree.place(missing[0]))? {
                require(place.row.is_none() || missing.len() == 1)?;
                return Ok((place, missing));
            }
            let (parent, name) = present(missing[0].rsplit_once('/'))?;
            require(missing.len() < NEW_DIRECTORIES_MAX && self.is_short(plain(name)?))?;
            missing.insert(0, parent);
        }
    }
}

impl Writing<'_> {
    fn new_inodes<'a>(
        &'a self,
        editor: &Editor,
        paths: impl Iterator<Item = &'a str>,
        group: &'a str,
        inherited: &'a [Inherited],
    ) -> Vec<NewInode<'a>> {
        let (time_ms, user) = (self.wall_ms, &self.who.user);
        let numbered = paths.zip(inherited).zip(editor.last_inode_id + 1..);
        numbered
            .map(|((path, own), id)| NewInode {
                id,
                path,
                time_ms,
                user,
                group,
                mode: own.mode,
                acl: own.acl(),
            })
            .collect()
    }
}

fn modes_of(masked: Option<Mode>, unmasked: Option<Mode>) -> Outcome<Modes> {
    Ok(Modes { masked: mode_of(masked, unmasked)?, unmasked: unmasked.and_then(|mode| mode.perm) })
}

impl Editor<'_> {
    /// Writes the status of a new file, and returns the call's entry for the retry cache. The entry
    /// of an encrypted or striped file is the whole reply, as in `namenode.state.write_replies`.
    /// `empty` is the packed reply without any field.
    pub fn write_created(
        &mut self,
        response: &mut Vec<u8>,
        file: Row,
        policy: i64,
        key: Option<NewKey>,
        empty: &Object,
    ) -> Outcome<Answer> {
        let Editor { tree, stripings, .. } = self;
        let (mut status, permission) = (Status::of(tree, file, policy)?, tree.permission(file)?);
        let striping = stripings.get(&tree.namespace, status.layout.ec_policy_id)?;
        response.message(1, |out| {
            if let Some(key) = &key {
                status.flags |= HAS_CRYPT;
                out.extend_from_slice(&key.info);
            }
            if let Some(striping) = striping {
                (status.flags, status.policy) = (status.flags | HAS_EC, for_striped(policy));
                out.bytes(17, &striping.message);
            }
            status.write(out, b"", &permission);
        });
        if key.is_none() && striping.is_none() {
            return Ok(Answer::created(tree, file)?);
        }
        Ok(Answer::Object(empty.add(PyBytes::new(empty.py(), response))?.unbind()))
    }
}
