//! Answers getListing. Twin: `namespace.query.status.listing`.
//!
//! The event loop copies the entries of each page from the tree. Encoding them takes longer, and
//! needs neither the tree nor the GIL: other cores do it while the loop copies the next page. The
//! run ends when all pages are encoded, so its replies are held and sent like any others (P6).

use std::io::Write;
use std::sync::{Arc, OnceLock};

use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::helpers;
use crate::messages::GetListing;
use crate::namenode::access::{EXECUTE, READ};
use crate::namenode::locations::Locator;
use crate::namenode::reads::{Reader, Reading, Target};
use crate::namenode::status::{Status, or_else};
use crate::namenode::tree::{FILE, Permission, Row};
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, present, require};
use crate::output::Output;
use crate::rpc::requests::exactly;
use crate::rpc::run::{Answered, Call, Run, write_frame};

/// An encoded status without its texts has about this size.
const STATUS_BYTES: usize = 56;
/// The most bytes that are reserved for the further fields of each entry.
const EXTRA_BYTES: usize = 2000;
/// The size from which another thread encodes a page. Waking a thread takes longer than encoding a
/// smaller one.
const SHARED_BYTES_MIN: usize = 16 << 10;

/// Answers a run of calls. Without `locating`, which has the arguments of `Locator::of`, it
/// declines those that ask for locations.
#[pyfunction]
#[pyo3(signature = (run, reading, locating=None))]
pub fn get_listing<'py>(
    run: Run<'py>,
    reading: Reading<'py>,
    mut locating: Option<(Object<'py>, Object<'py>)>,
) -> PyResult<Answered<'py>> {
    let mut locator = None;
    let ns = reading.0.clone();
    let limit = attr!(ns.limits.list_limit).extract()?;
    let mut reader = Reader::of(reading)?;
    let mut pages: Vec<Arc<Page>> = vec![];
    let count = run.each_call(|call| {
        if let Some(page) = pages.last().filter(|page| page.size >= SHARED_BYTES_MIN) {
            helpers::offer(page, |page| _ = page.frame());
        }
        let request: GetListing = present(exactly(call.parameter))?;
        let mut chosen = None;
        if present(request.need_location)? {
            if let Some((locations, address)) = locating.take() {
                locator = Some(Locator::of(locations, address)?);
            }
            let locator = present(locator.as_mut())?;
            locator.set_reader(run.own_address(call)?)?;
            chosen = Some(locator);
        }
        let mut page = Page::copy(&mut reader, chosen, call, &request, limit)?;
        call.write_header(&mut page.header, run.state_id);
        page.size += page.header.len();
        let size = page.size;
        pages.push(Arc::new(page));
        Ok(size)
    })?;
    // The other threads have begun with the first pages, so this one begins with the last.
    let size = pages.iter().rev().map(|page| page.frame().len()).sum();
    let frames = PyBytes::new_with(ns.py(), size, |mut out| {
        Ok(pages.iter().try_for_each(|page| out.write_all(page.frame()))?)
    })?;
    Ok((count, frames))
}

#[derive(Default)]
struct Page {
    header: Vec<u8>,
    is_missing: bool,
    entries: Vec<Entry>,
    names: Vec<u8>,
    /// The encoded fields that `Status` lacks, such as the locations of files.
    extras: Vec<u8>,
    permissions: Vec<Arc<Permission>>,
    remaining: usize,
    /// An estimate of the size of `frame`.
    size: usize,
    frame: OnceLock<Vec<u8>>,
}

struct Entry {
    status: Status,
    /// The ends of the entry's parts of `Page::names` and `Page::extras`.
    ends: (usize, usize),
    /// The index into `Page::permissions`.
    permission: usize,
}

impl Page {
    fn copy(
        reader: &mut Reader,
        mut locator: Option<&mut Locator>,
        call: &Call,
        request: &GetListing,
        limit: usize,
    ) -> Outcome<Self> {
        let start_after = present(request.start_after.as_deref())?;
        require(!start_after.starts_with(b"/"))?;
        let Some(target) = reader.resolve(call, request.src())? else {
            return Ok(Page { is_missing: true, ..Page::default() });
        };
        if reader.tree.kinds.get(target.row) == FILE {
            return Self::of_file(reader, locator, &target);
        }
        let (directory, policy) = (target.row, reader.policy_of(&target)?);
        let Reader { tree, who, .. } = reader;
        who.check(tree, directory, READ | EXECUTE)?;

        let start = tree.find(directory, start_after)?;
        let first = start.index + usize::from(start.row.is_some());
        let children = tree.children_of(directory)?;
        let rest = children.as_ref().map_or(&[][..], |children| &children.cells()[first..]);
        let shown = &rest[..rest.len().min(limit)];

        let (mut page, mut replicas) = (Page::default(), 0);
        page.entries.reserve(shown.len());
        let mut last_permission = None;
        for member in shown.iter().map(|row| row.get() as Row) {
            if replicas >= limit {
                break;
            }
            let Reader { tree, past, .. } = reader;
            let row = target.snapshot.map_or(member, |id| past.version_at(member, id));
            if last_permission.replace(tree.perms.get(row)) != last_permission {
                page.permissions.push(tree.permission(row)?);
            }
            let permission = page.permissions.len() - 1;
            let Permission { user, group, .. } = &*page.permissions[permission];
            page.size += STATUS_BYTES + user.len() + group.len();
            tree.write_name(row, &mut page.names)?;
            let mut status = reader.status(&target, row, policy, &mut page.extras)?;
            if row != member {
                let own = reader.past.latest_own_policy(&mut reader.tree, member)?;
                status.policy = or_else(own, policy);
            }
            if let Some(locator) = locator.as_mut().filter(|_| reader.tree.kinds.get(row) == FILE) {
                replicas += locator.write_whole(&mut page.extras, reader, &target, row)?;
            }
            if page.entries.is_empty() {
                page.extras.reserve(page.extras.len().min(EXTRA_BYTES) * shown.len());
            }
            let ends = (page.names.len(), page.extras.len());
            page.entries.push(Entry { status, ends, permission });
        }
        page.remaining = rest.len() - page.entries.len();
        page.size += page.names.len() + page.extras.len();
        Ok(page)
    }

    /// Lists a file, as one entry without a name.
    fn of_file<'py>(
        reader: &mut Reader<'py>,
        locator: Option<&mut Locator>,
        file: &Target<'py>,
    ) -> Outcome<Self> {
        let mut page = Page::default();
        let mut status = reader.status(file, file.row, 0, &mut page.extras)?;
        status.policy = reader.policy_of(file)?;
        if let Some(locator) = locator {
            locator.write_whole(&mut page.extras, reader, file, file.row)?;
        }
        page.permissions.push(reader.tree.permission(file.row)?);
        page.entries.push(Entry { status, ends: (0, page.extras.len()), permission: 0 });
        page.size = STATUS_BYTES + page.extras.len();
        Ok(page)
    }

    /// Returns the encoded reply. The first thread that asks for it encodes it.
    fn frame(&self) -> &[u8] {
        self.frame.get_or_init(|| {
            let mut frame = Vec::with_capacity(self.size);
            write_frame(&mut frame, |out| {
                out.extend_from_slice(&self.header);
                out.delimited(|response| {
                    if !self.is_missing {
                        response.message(1, |listing| self.write(listing))
                    }
                });
            });
            frame
        })
    }

    fn write(&self, listing: &mut Vec<u8>) {
        // An entry's size is estimated from the previous entry, because a wrong guess costs a copy.
        let (mut starts, mut numbers) = ((0, 0), STATUS_BYTES);
        for Entry { status, ends, permission } in &self.entries {
            let Permission { user, group, .. } = &*self.permissions[*permission];
            let texts = user.len() + group.len() + (ends.0 - starts.0) + (ends.1 - starts.1);
            let is_short = numbers + texts < 0x80;
            let write = |out: &mut Vec<u8>| {
                let start = out.len();
                status.write(out, &self.names[starts.0..ends.0], &self.permissions[*permission]);
                out.extend_from_slice(&self.extras[starts.1..ends.1]);
                numbers = out.len() - start - texts;
            };
            if is_short {
                listing.message(1, write)
            } else {
                listing.long_message(1, write)
            }
            starts = *ends;
        }
        listing.number(2, self.remaining as i64);
    }
}
