//! Threads that work for the event loop, without the GIL.

use std::sync::{Arc, OnceLock};

use rayon_core::{ThreadPool, ThreadPoolBuilder};

use crate::batch::Batch;

/// The limit for helper threads. More threads would wait for the event loop, which prepares their
/// work.
const THREADS_MAX: usize = 7;

/// Returns `None` on a machine with one core, or if no threads can be started.
fn pool() -> Option<&'static ThreadPool> {
    static POOL: OnceLock<Option<ThreadPool>> = OnceLock::new();
    let pool = POOL.get_or_init(|| {
        let others = std::thread::available_parallelism().ok()?.get() - 1;
        let builder = ThreadPoolBuilder::new().thread_name(|_| "helper".into());
        (others > 0).then(|| builder.num_threads(others.min(THREADS_MAX)).build().ok())?
    });
    pool.as_ref()
}

/// Offers `work` to another core. The event loop must do it itself if it needs the result before a
/// helper has begun.
pub fn offer<T: Send + Sync + 'static>(job: &Arc<T>, work: impl FnOnce(&Arc<T>) + Send + 'static) {
    if let Some(pool) = pool() {
        // A job that the event loop has finished is freed, even if its turn has not come.
        let job = Arc::downgrade(job);
        pool.spawn(move || _ = job.upgrade().as_ref().map(work));
    }
}

/// Runs `work` on each job and returns the jobs. One thread takes part for every `per_thread` jobs.
pub fn share<T: Send + 'static>(mut jobs: Vec<T>, per_thread: usize, work: fn(&mut T)) -> Vec<T> {
    let wanted = (jobs.len() / per_thread).saturating_sub(1);
    let Some(pool) = (wanted > 0).then(pool).flatten() else {
        jobs.iter_mut().for_each(work);
        return jobs;
    };
    let batch = Arc::new(Batch::new(jobs, work));
    // The first helper wakes the others, which saves the event loop their system calls.
    offer(&batch, move |batch| {
        for _ in 1..wanted.min(pool.current_num_threads()) {
            offer(batch, |batch| batch.help());
        }
        batch.help();
    });
    batch.finish()
}
