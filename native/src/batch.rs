//! Jobs that the event loop shares with helper threads. `native/models` checks this file with loom.

use super::sync::Mutex;
use super::sync::atomic::{AtomicUsize, Ordering::Relaxed};

pub struct Batch<T> {
    /// Each job, and whether it is done. A slot stays locked while its job runs.
    slots: Vec<Mutex<Option<(T, bool)>>>,
    /// The index of the first job that no thread has chosen.
    next: AtomicUsize,
    work: fn(&mut T),
}

impl<T> Batch<T> {
    pub fn new(jobs: Vec<T>, work: fn(&mut T)) -> Self {
        let slots = jobs.into_iter().map(|job| Mutex::new(Some((job, false)))).collect();
        Self { slots, next: AtomicUsize::new(0), work }
    }

    /// Runs jobs until all have been chosen.
    pub fn help(&self) {
        while let Some(slot) = self.slots.get(self.next.fetch_add(1, Relaxed)) {
            if let Some((job, is_done)) = &mut *slot.lock().unwrap() {
                (self.work)(job);
                *is_done = true;
            }
        }
    }

    /// Returns all jobs in order, after each has run once. It waits only for jobs that have begun,
    /// and a helper that comes later finds no job.
    pub fn finish(&self) -> Vec<T> {
        self.help();
        let taken = self.slots.iter().map(|slot| {
            let (mut job, is_done) = slot.lock().unwrap().take().expect("a batch finishes once");
            if !is_done {
                (self.work)(&mut job);
            }
            job
        });
        taken.collect()
    }
}
