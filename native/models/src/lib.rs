//! Runs the extension's `batch.rs` on loom's locks and atomics. loom tries every interleaving, and
//! fails on a data race or a deadlock.
#![cfg(test)]

#[path = "../../src/batch.rs"]
mod batch;

use std::rc::Rc;

use loom::cell::Cell;
use loom::{sync, thread};

use batch::Batch;

/// A count of the uses of a socket. It has no lock, so loom reports accesses that are not ordered.
type Socket = Rc<Cell<usize>>;

fn use_socket(socket: &mut Socket) {
    socket.set(socket.get() + 1);
}

fn each_job_runs_once_before_the_batch_finishes(jobs: usize, helpers: usize) {
    loom::model(move || {
        let sockets: Vec<Socket> = (0..jobs).map(|_| Rc::new(Cell::new(0))).collect();
        let batch = Rc::new(Batch::new(sockets.clone(), use_socket));
        let start = |batch: Rc<Batch<Socket>>| thread::spawn(move || batch.help());
        let threads: Vec<_> = (0..helpers).map(|_| start(batch.clone())).collect();

        let finished = batch.finish();
        assert!(finished.iter().map(Rc::as_ptr).eq(sockets.iter().map(Rc::as_ptr)));
        // The event loop may close the sockets now, while helpers are still running.
        assert!(sockets.iter().all(|socket| socket.replace(0) == 1));
        threads.into_iter().for_each(|thread| thread.join().unwrap());
        assert!(sockets.iter().all(|socket| socket.get() == 0));
    });
}

#[test]
fn one_helper_shares_four_jobs() {
    each_job_runs_once_before_the_batch_finishes(4, 1);
}

#[test]
fn two_helpers_share_two_jobs() {
    each_job_runs_once_before_the_batch_finishes(2, 2);
}
