//! Handles create, mkdirs and the deletion of files. Twins: `namespace.mutate.files` and
//! `namespace.mutate.names`, and their handlers in `namenode`.

use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;
use pyo3::types::PyBytes;

use crate::access::{Principal, WRITE};
use crate::editor::Editor;
use crate::edits::{Frame, NewFile, NewInode};
use crate::messages::{Create, Delete, Mkdirs, mode_of};
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, Stop, attempted, present, require};
use crate::output::Output;
use crate::requests::exactly;
use crate::retry_cache::{Answer, RetryCache};
use crate::run::{Answered, Call, Handler, Run};
use crate::status::write_unnamed;
use crate::tree::{DIRECTORY, PATH_BYTES_MAX, Place, plain};

/// Bits of CreateFlagProto.
const CREATE: u32 = 1;
const OVERWRITE: u32 = 2;
const LAZY_PERSIST: u32 = 0x10;

/// The bits that the owner gets on missing ancestors.
const USER_WRITE_EXECUTE: u16 = 0o300;
const NEW_DIRECTORIES_MAX: usize = 8;

/// The values of `namenode.calls.native_calls.Writing`.
#[derive(FromPyObject)]
pub struct Writing<'py> {
    method: PyBackedStr,
    namespace: Object<'py>,
    who: Principal<'py>,
    address: PyBackedStr,
    retry: PyRefMut<'py, RetryCache>,
    deleted: Object<'py>,
    has_room: Option<Object<'py>>,
    last_txid: i64,
    op_bytes_max: usize,
    wall_ms: i64,
    now_ms: i64,
}

/// A part of `namespace.state.inode.Limits`.
#[derive(FromPyObject)]
struct Limits {
    component_length_max: i64,
    directory_items_max: i64,
    block_size_min: i64,
    replication_min: i64,
    replication_max: i64,
}

/// Answers a run of writes. Returns the replies, the edits and their number, and the blocks of
/// deleted files.
#[pyfunction]
pub fn change<'py>(
    run: Run<'py>,
    writing: Writing<'py>,
) -> PyResult<(Answered<'py>, Bound<'py, PyBytes>, i64, Vec<i64>)> {
    let ns = writing.namespace.clone();
    let editor = Editor::of(&ns, writing.now_ms)?;
    let limits = attr!(ns.limits).extract()?;
    let mut writer = Writer { given: writing, editor, limits, edits: vec![], edit_count: 0 };
    let answered = run.answer(&mut writer)?;
    writer.editor.finish()?;
    let edits = PyBytes::new(ns.py(), &writer.edits);
    Ok((answered, edits, writer.edit_count, writer.editor.removed_blocks))
}

struct Writer<'py> {
    given: Writing<'py>,
    editor: Editor<'py>,
    limits: Limits,
    edits: Vec<u8>,
    edit_count: i64,
}

impl Handler for Writer<'_> {
    fn handle(&mut self, call: &Call, response: &mut Vec<u8>) -> Outcome {
        require(!self.given.retry.knows(call.id))?;
        match &*self.given.method {
            "create" => return self.create(call, response),
            "mkdirs" => self.mkdirs(call)?,
            "delete" => self.delete(call)?,
            _ => return Err(Stop::Declined),
        }
        response.number(1, true.into());
        Ok(())
    }

    fn logged_txid(&self) -> Option<i64> {
        (self.edit_count > 0).then(|| self.next_txid() - 1)
    }
}

impl Writer<'_> {
    fn create(&mut self, call: &Call, response: &mut Vec<u8>) -> Outcome {
        let request: Create = present(exactly(call.parameter))?;
        let (replication, block_size) =
            (present(request.replication)?, present(request.block_size)?);
        let limits = &self.limits;
        require(request.flags() & (CREATE | LAZY_PERSIST) == CREATE)?;
        require(request.create_parent.is_some() && block_size >= limits.block_size_min.max(0))?;
        require((limits.replication_min..=limits.replication_max).contains(&replication.into()))?;
        let place = self.resolve(call, request.src())?;
        self.check_new_name(&place)?;
        let tree = &mut self.editor.tree;
        if let Some(replaced) = place.row {
            self.given.who.check(tree, replaced, WRITE)?;
        }
        // An attribute of a directory may ask for erasure coding.
        require(tree.inherited(&tree.xattrs, place.directory)?.is_none())?;

        let above = tree.permission(place.directory)?;
        let mode = mode_of(request.masked, request.unmasked)?;
        call.audit_permission(&self.given.who.user, &above.group, mode);
        let file = NewFile {
            inode: self.given.new_inode(&self.editor, request.src(), &above.group, mode),
            replication: present(replication.try_into().ok())?,
            block_size,
            client_name: present(request.client_name.as_deref())?,
            client_machine: &self.given.address,
            overwrite: request.flags() & OVERWRITE != 0,
            call: call.id,
        };
        let frame = self.fitting(Frame::add(self.next_txid(), &file))?;
        let row = self.editor.add_file(&place, &file)?;
        self.log(&frame);
        let tree = &mut self.editor.tree;
        self.given.retry.remember(call.id, Answer::created(tree, row)?, self.given.now_ms);
        write_unnamed(response, tree, row, 0)
    }

    fn mkdirs(&mut self, call: &Call) -> Outcome {
        let request: Mkdirs = present(exactly(call.parameter))?;
        let mode = mode_of(request.masked, request.unmasked)?;
        let path = request.src();
        let (place, missing) = self.first_missing(path)?;
        require(present(request.create_parent)? || missing.len() == 1)?;
        call.audit_path(path);
        self.given.who.check_traverse(&mut self.editor.tree, place.directory)?;
        if let Some(existing) = place.row {
            let found = self.editor.tree.permission(existing)?;
            call.audit_permission(&found.user, &found.group, found.mode);
            return require(self.editor.tree.kinds.get(existing) == DIRECTORY);
        }
        self.check_new_name(&place)?;
        require(missing.len() == 1 || self.given.has_room.is_none())?;

        let above = self.editor.tree.permission(place.directory)?;
        call.audit_permission(&self.given.who.user, &above.group, mode);
        let (mut inodes, mut frames) = (vec![], vec![]);
        for (index, own_path) in (0..).zip(missing) {
            let mode = if own_path == path { mode } else { mode & 0o777 | USER_WRITE_EXECUTE };
            let mut inode = self.given.new_inode(&self.editor, own_path, &above.group, mode);
            inode.id += index;
            frames.push(self.fitting(Frame::mkdir(self.next_txid() + index, &inode))?);
            inodes.push(inode);
        }
        self.editor.add_directories(&place, &inodes)?;
        frames.iter().for_each(|frame| self.log(frame));
        Ok(())
    }

    /// Returns the place of a path or of its first missing ancestor, and the paths from there down.
    fn first_missing<'a>(&mut self, path: &'a str) -> Outcome<(Place<'a>, Vec<&'a str>)> {
        require(path.len() <= PATH_BYTES_MAX)?;
        let mut missing = vec![path];
        loop {
            if let Some(place) = attempted(self.editor.place(missing[0]))? {
                require(place.row.is_none() || missing.len() == 1)?;
                return Ok((place, missing));
            }
            let (parent, name) = present(missing[0].rsplit_once('/'))?;
            require(missing.len() < NEW_DIRECTORIES_MAX && self.is_short(plain(name)?))?;
            missing.insert(0, parent);
        }
    }

    fn is_short(&self, name: &[u8]) -> bool {
        let longest = self.limits.component_length_max;
        longest == 0 || name.len() as i64 <= longest
    }

    fn delete(&mut self, call: &Call) -> Outcome {
        let request: Delete = present(exactly(call.parameter))?;
        present(request.recursive)?;
        let place = self.resolve(call, request.src())?;
        let (tree, who) = (&mut self.editor.tree, &self.given.who);
        who.check(tree, place.directory, WRITE)?;
        who.check_sticky(tree, place.directory, present(place.row)?)?;

        let wall_ms = self.given.wall_ms;
        let frame =
            self.fitting(Frame::delete(self.next_txid(), request.src(), wall_ms, call.id))?;
        self.editor.delete_file(&place, wall_ms)?;
        self.log(&frame);
        let answer = Answer::Object(self.given.deleted.clone().unbind());
        self.given.retry.remember(call.id, answer, self.given.now_ms);
        Ok(())
    }

    fn resolve<'a>(&mut self, call: &Call, path: &'a str) -> Outcome<Place<'a>> {
        let place = self.editor.place(path)?;
        call.audit_path(path);
        self.given.who.check_traverse(&mut self.editor.tree, place.directory)?;
        Ok(place)
    }

    fn check_new_name(&mut self, place: &Place) -> Outcome {
        let tree = &mut self.editor.tree;
        self.given.who.check(tree, place.directory, WRITE)?;
        require(!tree.acls.has(place.directory)?)?; // The new inode may inherit an ACL.
        require(self.is_short(place.name))?;
        require((place.child_count as i64) < self.limits.directory_items_max)?;
        if let Some(has_room) = &self.given.has_room {
            self.editor.finish()?;
            require(has_room.call1((place.directory,))?.is_truthy()?)?;
        }
        Ok(())
    }

    fn next_txid(&self) -> i64 {
        self.given.last_txid + self.edit_count + 1
    }

    fn fitting(&self, frame: Option<Vec<u8>>) -> Outcome<Vec<u8>> {
        present(frame.filter(|frame| frame.len() <= self.given.op_bytes_max))
    }

    fn log(&mut self, frame: &[u8]) {
        self.edits.extend_from_slice(frame);
        self.edit_count += 1;
    }
}

impl Writing<'_> {
    fn new_inode<'a>(
        &'a self,
        editor: &Editor,
        path: &'a str,
        group: &'a str,
        mode: u16,
    ) -> NewInode<'a> {
        let id = editor.last_inode_id + 1;
        NewInode { id, path, time_ms: self.wall_ms, user: &self.who.user, group, mode }
    }
}
