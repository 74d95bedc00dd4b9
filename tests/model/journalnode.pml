/* This file models journal.acceptor. JournalNode N handles the request of writer W about its
   segment S, and clears `ok` if it refuses. */

#define S SEGMENT(jn, W.first)
#define SOURCE SEGMENT((W.source == 8 -> 3 : W.source / 2), W.first)
#define IS_EMPTY(segment) (!segment.last && !segment.is_damaged)
#define UNLESS_REFUSED(condition) ok = (ok && (condition)); WHEN(ok)

hidden byte ok, highest, begun_epoch, newest[NODES];
hidden Lineage sent;

inline set_segment(file, new_last, new_log, new_is_final) {
  file.exists = true;
  file.is_damaged = false;
  file.last = new_last;
  file.log = new_log;
  file.is_final = new_is_final
}

inline drop_accepted(recovered) { recovered.accepted_epoch = 0; recovered.accepted_as_final = false }

inline new_epoch() {
  UNLESS_REFUSED(W.epoch > N.promised && RANK(W) >= RANK(N))
    N.promised = W.epoch;
    N.open_first = 0;
    seg = FIRST_MAX;
    do
    :: seg && IS_EMPTY(SEGMENT(jn, seg)) -> SEGMENT(jn, seg).exists = false; seg--
    :: else -> break
    od;
    newest[jn] = seg
  END
}

/* Checks a request other than newEpoch. A batch carries no lineage. */
inline admit() {
  WHEN(ok && action != JOURNAL)
    compare(N.lineage, W.lineage);
    WHEN(contradicts) N.lineage.has_diverged = true; ok = false END
  END;
  UNLESS_REFUSED(W.epoch >= N.promised) N.promised = W.epoch END;
  WHEN(W.committed)
    UNLESS_REFUSED(W.committed >= N.committed || !N.is_confirmed)
      N.committed = W.committed;
      N.is_confirmed = true
    END
  END;
  WHEN(ok && action != JOURNAL && W.lineage.epoch)
    copy_lineage(sent, W.lineage);
    if
    :: action == START || action == FINALIZE || action == FINALIZE_RECOVERED ->
       sent.decided_txid = W.last
    :: action == ACCEPT && USES(ACCEPTED_IS_DECIDED) ->
       sent.decided_txid = (W.seen_epoch -> W.first - 1 : W.last)
    :: else
    fi;
    WHEN(sent.decided_txid) sent.decided_epoch = W.epoch; sent.ends_segment = true END;
    merge(N.lineage, sent);
    N.lineage.has_diverged = false
  END
}

inline prepare_recovery() {
  N.open_first = 0;
  S.exists = !IS_EMPTY(S);
  ok = !S.is_damaged
}

inline accept_recovery() {
  N.open_first = 0;
  S.exists = !IS_EMPTY(S);
  WHEN(S.is_damaged || S.last != W.last || !S.is_final && !HAS(W.source, jn) &&
       (!W.seen_epoch || W.seen_epoch != MAX(N.writer_epoch, S.accepted_epoch)))
    ok = !S.is_final && !(W.last < N.committed && N.committed <= S.last);
    UNLESS_REFUSED(SOURCE.last == W.last && !SOURCE.is_damaged)
      set_segment(S, W.last, SOURCE.log, false)
    END
  END;
  WHEN(ok) S.accepted_epoch = W.epoch; S.accepted_as_final = !W.seen_epoch END
}

inline finalize_log_segment() {
  WHEN(N.open_first == W.first) N.open_first = 0 END;
  ok = S.last == W.last && !S.is_damaged;
  UNLESS_REFUSED(S.is_final || W.epoch == N.writer_epoch || W.epoch == S.accepted_epoch)
    S.is_final = true;
    drop_accepted(S)
  END
}

#define EARLIER SEGMENT(jn, seg)
inline set_stale_copies_aside() {
  for (seg : 1 .. W.first - 1) {
    timeline_at(N.lineage, seg);
    WHEN(EARLIER.last && !EARLIER.is_final && MAX(N.writer_epoch, EARLIER.accepted_epoch) < owner)
      drop_accepted(EARLIER);
      set_segment(EARLIER, 0, 0, false);
      EARLIER.exists = false
    END
  }
}

inline start_log_segment() {
  N.open_first = 0;
  UNLESS_REFUSED(!S.is_final && S.last <= W.first && (IS_EMPTY(S) || W.epoch != N.writer_epoch))
    WHEN(USES(STALE_COPY_ASIDE)) set_stale_copies_aside() END;
    drop_accepted(S);
    set_segment(S, 0, 0, false);
    N.writer_epoch = W.epoch;
    N.open_first = W.first;
    N.has_had_writer = true
  END
}

inline journal() {
  ok = W.epoch == N.writer_epoch;
  WHEN(ok && N.open_first != W.first) N.open_first = 0; ok = false END;
  UNLESS_REFUSED(W.last == (S.last -> S.last + 1 : W.first))
    S.log = (S.last -> S.log | W.token << 3 * S.last : W.log);
    S.last = W.last
  END
}

inline store_membership() {
  WHEN(RANK(W) > RANK(N)) N.record_epoch = W.record_epoch; N.version = W.version END
}

inline handle_request() {
  ok = IS_FORMATTED(jn);
  if
  :: action == NEW_EPOCH -> new_epoch()
  :: else -> admit()
  fi;
  if
  :: ok && action == PREPARE -> prepare_recovery()
  :: ok && action == ACCEPT -> accept_recovery()
  :: ok && (action == FINALIZE || action == FINALIZE_RECOVERED) -> finalize_log_segment()
  :: ok && action == START -> start_log_segment()
  :: ok && action == JOURNAL -> journal()
  :: ok && (action == STORE_FOUND || action == STORE_CHANGE) -> store_membership()
  :: else
  fi
}

/* Loads the directory, as journal.store does. */
inline restart() {
  N.open_first = 0;
  N.is_confirmed = false;
  N.has_had_writer = false;
  highest = 0;
  EACH_SEGMENT(seg) { highest = MAX((SEGMENT(jn, seg).is_final -> 0 : highest), SEGMENT(jn, seg).last) }
  WHEN(highest < N.lineage.decided_txid)
    N.lineage.decided_txid = highest;
    N.lineage.ends_segment = false;
    EACH_SEGMENT(seg) { WHEN(EARLIER.is_final) N.lineage.ends_segment = (EARLIER.last == highest) END }
  END;
  begun_epoch = 0;
  EACH_EPOCH(ep) { WHEN(FIRST(N.lineage, ep)) begun_epoch = ep END }
  WHEN(N.lineage.epoch <= N.writer_epoch && begun_epoch != N.writer_epoch)
    copy_lineage(N.lineage, blank.lineage)
  END
}

inline copy_directory(to, from) {
  for (seg : 0 .. bound.txids) {
    to.segments[seg].exists = from.segments[seg].exists;
    to.segments[seg].is_final = from.segments[seg].is_final;
    to.segments[seg].is_damaged = from.segments[seg].is_damaged;
    to.segments[seg].accepted_as_final = from.segments[seg].accepted_as_final;
    to.segments[seg].accepted_epoch = from.segments[seg].accepted_epoch;
    to.segments[seg].last = from.segments[seg].last;
    to.segments[seg].log = from.segments[seg].log
  }
  copy_lineage(to.lineage, from.lineage);
  to.promised = from.promised;
  to.writer_epoch = from.writer_epoch;
  to.committed = from.committed
}
