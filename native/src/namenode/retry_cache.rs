//! Keeps the replies to changes, in 80 bytes each. Twin: `namenode.state.retry_cache`.
//! Enforces P4.

use std::collections::VecDeque;
use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashMap, HashTable};
use pyo3::prelude::*;

use crate::namenode::edits::CallId;
use crate::namenode::status::policy_below;
use crate::namenode::tree::{Row, Tree};
use crate::objects::{Object, attr};

/// The index has many tables, so that none of them takes long to grow (P7).
const TABLES: usize = 64;
const EXPIRY_INTERVAL_MS: i64 = 1000;
const EXPIRED_MAX: usize = 1000;
const CLIENTS_MAX: usize = 50_000;
const CALL_IDS_BACK: u32 = 1 << 24;
const CALL_ID_MAX: u32 = i32::MAX as u32;

type Key = ([u8; 16], u32);
/// The highest removed call id of each client, by the last bytes of its id.
type Removed = HashMap<[u8; 12], u32>;

pub enum Answer {
    Object(Py<PyAny>),
    /// The values from which the reply to a create is made if it is needed again.
    Created {
        inode_id: i64,
        time_ms: i64,
        permission: Py<PyAny>,
        layout: Py<PyAny>,
        policy_id: u8,
        has_acl: bool,
    },
}

impl Answer {
    pub fn created(tree: &Tree, file: Row) -> PyResult<Self> {
        let ns = &tree.namespace;
        Ok(Answer::Created {
            inode_id: tree.ids.get(file),
            time_ms: tree.mtimes.get(file),
            permission: attr!(ns.permissions).get_item(tree.perms.get(file))?.unbind(),
            layout: attr!(ns.layouts).get_item(tree.layout_of.get(file))?.unbind(),
            policy_id: policy_below(tree, file)? as u8,
            has_acl: tree.acls.has(file)?,
        })
    }
}

struct Entry {
    key: Key,
    expires_ms: i64,
    answer: Answer,
}

/// The entries, oldest first. They are numbered as they arrive, and the numbers wrap around.
#[derive(Default)]
struct Queue {
    entries: VecDeque<Entry>,
    first: u32,
}

impl Queue {
    fn position(&self, number: &u32) -> usize {
        number.wrapping_sub(self.first) as usize
    }

    fn key(&self, number: &u32) -> Key {
        self.entries[self.position(number)].key
    }
}

#[pyclass]
pub struct RetryCache {
    #[pyo3(get)]
    pub life_ms: i64,
    entries_max: usize,
    known_call: Py<PyAny>,
    created: Py<PyAny>,
    queue: Queue,
    tables: Vec<HashTable<u32>>,
    hasher: DefaultHashBuilder,
    removed: Removed,
    removed_earlier: Removed,
    next_expiry_ms: i64,
    #[pyo3(get)]
    found_count: u64,
    #[pyo3(get)]
    added_count: u64,
}

#[pymethods]
impl RetryCache {
    #[new]
    fn new(life_ms: i64, entries_max: usize, known_call: Py<PyAny>, created: Py<PyAny>) -> Self {
        Self {
            life_ms,
            entries_max,
            known_call,
            created,
            queue: Queue::default(),
            tables: vec![HashTable::new(); TABLES],
            hasher: DefaultHashBuilder::default(),
            removed: Removed::new(),
            removed_earlier: Removed::new(),
            next_expiry_ms: 0,
            found_count: 0,
            added_count: 0,
        }
    }

    fn __len__(&self) -> usize {
        self.queue.entries.len()
    }

    fn find<'py>(
        &mut self,
        py: Python<'py>,
        client_id: &[u8],
        call_id: i32,
        now_ms: i64,
    ) -> PyResult<Option<Object<'py>>> {
        let position = self.position(CallId { client: client_id, number: call_id });
        let entry = position.map(|position| &self.queue.entries[position]);
        let Some(entry) = entry.filter(|entry| entry.expires_ms > now_ms) else { return Ok(None) };
        self.found_count += 1;
        let answer = match &entry.answer {
            Answer::Object(answer) => answer.clone_ref(py),
            Answer::Created { inode_id, time_ms, permission, layout, policy_id, has_acl } => {
                let values = (inode_id, time_ms, time_ms, permission, layout, policy_id, has_acl);
                self.created.call1(py, values)?
            }
        };
        self.known_call.bind(py).call1((answer, entry.expires_ms)).map(Some)
    }

    fn may_have_forgotten(&self, client_id: &[u8], call_id: i32) -> bool {
        let call = CallId { client: client_id, number: call_id };
        self.life_ms > 0 && key_of(call).is_some_and(|key| self.knows(call) || self.is_covered(key))
    }

    fn add(&mut self, client_id: &[u8], call_id: i32, answer: Py<PyAny>, now_ms: i64) {
        self.remember(
            CallId { client: client_id, number: call_id },
            Answer::Object(answer),
            now_ms,
        );
    }

    /// Removes some of the expired entries; returns true if none is left.
    fn expire(&mut self, now_ms: i64) -> bool {
        for _ in 0..EXPIRED_MAX {
            let entries = &mut self.queue.entries;
            if entries.front().is_none_or(|oldest| oldest.expires_ms > now_ms) {
                if entries.len() < entries.capacity() / 4 {
                    entries.shrink_to_fit();
                }
                self.next_expiry_ms = now_ms + EXPIRY_INTERVAL_MS;
                return true;
            }
            self.remove_oldest();
        }
        false
    }
}

impl RetryCache {
    /// Returns whether the call has an entry, even an expired one.
    pub fn knows(&self, call: CallId) -> bool {
        self.position(call).is_some()
    }

    pub fn remember(&mut self, call: CallId, answer: Answer, now_ms: i64) {
        let Some(key) = key_of(call) else { return };
        if now_ms >= self.next_expiry_ms {
            self.expire(now_ms);
        }
        if let Some(position) = self.position(call) {
            self.queue.entries[position].answer = answer;
            return;
        }
        if self.queue.entries.len() >= self.entries_max {
            self.remove_oldest();
        }
        let number = self.queue.first.wrapping_add(self.queue.entries.len() as u32);
        let expires_ms = now_ms.saturating_add(self.life_ms);
        self.queue.entries.push_back(Entry { key, expires_ms, answer });
        let (table, hash) = self.slot(key);
        let hash_of = |number: &u32| self.hasher.hash_one(self.queue.key(number));
        self.tables[table].insert_unique(hash, number, hash_of);
        self.added_count += 1;
    }

    fn position(&self, call: CallId) -> Option<usize> {
        let key = key_of(call)?;
        let (table, hash) = self.slot(key);
        let number = self.tables[table].find(hash, |number| self.queue.key(number) == key)?;
        Some(self.queue.position(number))
    }

    fn remove_oldest(&mut self) {
        let Some(oldest) = self.queue.entries.pop_front() else { return };
        let (table, hash) = self.slot(oldest.key);
        let found = self.tables[table].find_entry(hash, |number| *number == self.queue.first);
        found.expect("every entry is in the index").remove();
        self.queue.first = self.queue.first.wrapping_add(1);
        if !self.is_covered(oldest.key) {
            if self.removed.len() >= CLIENTS_MAX {
                self.removed_earlier = std::mem::take(&mut self.removed);
            }
            let ([_, _, _, _, client @ ..], number) = oldest.key;
            self.removed.insert(client, number);
        }
    }

    /// Returns whether this call, or a later one of its client, has been removed.
    fn is_covered(&self, ([_, _, _, _, client @ ..], number): Key) -> bool {
        let highest = self.removed.get(&client).or_else(|| self.removed_earlier.get(&client));
        highest.is_some_and(|highest| highest.wrapping_sub(number) & CALL_ID_MAX < CALL_IDS_BACK)
    }

    /// Returns the table and the hash of a key. A table uses the lowest and the highest bits of a
    /// hash, so the middle bits choose the table.
    fn slot(&self, key: Key) -> (usize, u64) {
        let hash = self.hasher.hash_one(key);
        ((hash >> 32) as usize % TABLES, hash)
    }
}

/// Returns the key of a call, or `None` for ids that identify no call.
fn key_of(call: CallId) -> Option<Key> {
    Some((call.client.try_into().ok()?, call.number.try_into().ok()?))
}
