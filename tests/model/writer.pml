/* This file models quorum.takeover_machine, quorum.recovery, quorum.writer and
   quorum.member_change. `votes` is the set of JournalNodes whose answers writer W counts. */

hidden byte votes, asked, with_lineage, copy_rank, best_rank, final_last, credible, own_owner;
#define READS_ANSWERS (action == TAKE_OVER || action == NEW_EPOCH || action == PREPARE)

inline stop(ended) {
  ended.phase = 0; ended.token = 0; ended.epoch = 0; ended.record_epoch = 0; ended.version = 0;
  ended.log = 0; ended.first = 0; ended.last = 0; ended.committed = 0; ended.seen_epoch = 0;
  ended.links = 0; ended.in_sync = 0; ended.source = 0; ended.finished = 0; ended.hears_all = 0;
  ended.all_promised = 0;
  copy_lineage(ended.lineage, blank.lineage)
}

inline begin_timeline() {
  WHEN(W.lineage.epoch && !FIRST(W.lineage, W.epoch)) FIRST(W.lineage, W.epoch) = W.last + 1 END
}

/* Waits for all answers if one of the first comes from a restarted JournalNode (Q10). */
inline hear_witnesses() {
  EACH_NODE(jn) {
    WHEN(WITNESS_IS_REACHABLE && bound.rules && HAS(heard, jn) && !N.has_had_writer)
      W.hears_all = true;
      heard = reached
    END
  }
}

/* Replaces the writer with a new one, which sends getJournalState and follows the newest record. */
inline take_over() {
  stop(W);
  takeovers++;
  W.token = takeovers;
  hear_witnesses();
  votes = 0;
  EACH_NODE(jn) {
    WHEN(HAS(heard, jn) && IS_FORMATTED(jn))
      votes = votes | ONLY(jn);
      WHEN(RANK(N) > RANK(W)) W.record_epoch = N.record_epoch; W.version = N.version END
    END
  }
  votes = votes & VOTERS(W.version)
}

inline send_request() {
  WHEN(USES(WITNESSES_IN_EACH_STEP) && (action == NEW_EPOCH || action == PREPARE)) hear_witnesses() END;
  asked = reached & VOTERS(W.version) & ~W.finished;
  if
  :: action == START -> W.first = W.last + 1; begin_timeline()
  :: action == JOURNAL -> W.log = W.log | W.token << 3 * W.last; W.last++; asked = asked & W.in_sync
  :: action == FINALIZE -> asked = asked & W.in_sync
  :: action == STORE_FOUND || action == STORE_CHANGE -> W.record_epoch = W.epoch
  :: else
  fi;
  votes = W.finished;
  EACH_NODE(jn) {
    WHEN(HAS(asked, jn))
      handle_request();
      WHEN(ok && HAS(heard, jn)) votes = votes | ONLY(jn) END
    END
  }
}

inline choose_epoch() {
  W.epoch = W.record_epoch + 1;
  EACH_NODE(jn) { WHEN(HAS(votes, jn)) W.epoch = MAX(W.epoch, N.promised + 1) END }
  W.phase = NEW_EPOCH
}

#define RECOVERY (W.first -> PREPARE : HEARTBEAT)
/* The log ends before a transaction that the NameNode has seen only if all have answered (Q10). */
#define MAY_END (W.last >= applied.decided_txid || W.all_promised && SIZE(votes) == 3)

inline add_timeline() {
  with_lineage = 0;
  best_rank = 0;
  EACH_NODE(jn) {
    WHEN(HAS(votes, jn))
      WHEN(N.lineage.epoch) with_lineage = with_lineage | ONLY(jn) END;
      copy_rank = 4 * PROGRESS(N.lineage) + N.lineage.decided_txid;
      WHEN(copy_rank > best_rank)
        best_rank = copy_rank;
        copy_lineage(W.lineage, blank.lineage);
        copy_timelines(W.lineage, N.lineage);
        add_proposals(W.lineage, N.lineage)
      END;
      WHEN(newest[jn] > W.first)
        W.first = newest[jn];
        W.last = W.first - 1;
        W.log = UP_TO(S.log, W.last)
      END
    END
  }
  WHEN(bound.rules)
    W.lineage.epoch = W.epoch;
    TOKEN(W.lineage, W.epoch) = W.token;
    WHEN(!IS_QUORUM(with_lineage, W.version)) W.lineage.complete_from = W.epoch END
  END;
  newest_writer = (is_put_back -> 0 : W.token);
  W.all_promised = (applied.decided_txid && SIZE(votes) == 3);
  W.phase = (W.version -> STORE_FOUND : (W.first || MAY_END -> RECOVERY : 0))
}

#define COUNTS_AS_FINAL (S.is_final || S.accepted_as_final)
#define SEEN_EPOCH (COUNTS_AS_FINAL -> 0 : MAX(N.writer_epoch, S.accepted_epoch))

inline choose_copy() {
  best_rank = 0; final_last = 0; credible = 0; ok = true;
  EACH_NODE(jn) {
    WHEN(HAS(votes, jn)) add_proposals(W.lineage, N.lineage) END;
    WHEN(HAS(votes, jn) && S.last)
      copy_rank = 64 * COUNTS_AS_FINAL + 8 * SEEN_EPOCH + S.last;
      WHEN(copy_rank > best_rank)
        best_rank = copy_rank;
        W.source = ONLY(jn); W.last = S.last; W.log = S.log; W.seen_epoch = SEEN_EPOCH
      END;
      WHEN(COUNTS_AS_FINAL) ok = (ok && (!final_last || final_last == S.last)); final_last = S.last END;
      WHEN(S.is_final) W.finished = W.finished | ONLY(jn) END
    END
  }
  EACH_NODE(jn) { WHEN(N.committed <= W.last) credible = credible | ONLY(jn) END }
  ok = (ok && IS_QUORUM(votes & credible, W.version)); /* These are the checks Q2 and Q1. */
  REQUIRE(SAME_DECISION, ok || is_put_back);
  /* If a majority has finalized the segment, the next two requests go only to the others. */
  WHEN(SIZE(W.finished) < 2) W.finished = 0 END;
  W.phase = (!MAY_END -> 0 : (!W.source -> HEARTBEAT : (ok -> ACCEPT : 0)));
  WHEN(W.source && W.lineage.epoch)
    PROPOSAL(W.lineage, W.epoch) = 32 * W.first + 8 * W.last + W.seen_epoch
  END;
  timeline_at(W.lineage, W.first);
  is_left_out = (bound.omits_stale_copies && W.seen_epoch && W.seen_epoch < owner)
}

inline note_decision() {
  WHEN(!is_put_back) REQUIRE(SAME_DECISION, IS_PREFIX(decided, W.log)); decided = W.log END
}

/* Lets the writer start a segment, unless its NameNode refuses the journal (P19, P24). */
inline end_recovery() {
  W.committed = W.last;
  W.finished = 0;
  W.hears_all = false;
  W.all_promised = false;
  timeline_at(applied, applied.decided_txid);
  own_owner = owner;
  timeline_at(W.lineage, applied.decided_txid);
  contradicts = (owner && own_owner &&
    (owner != own_owner || !SAME_TIMELINE(applied, W.lineage, owner)) &&
    (W.last > applied.decided_txid || USES(EQUALLY_LONG_JOURNAL) && W.last == applied.decided_txid ||
     owner >= applied.complete_from && !SAME_TIMELINE(applied, W.lineage, owner)));
  WHEN(owner && owner == own_owner)
    for (ep : applied.epoch + 1 .. W.epoch) {
      proposal = PROPOSAL(W.lineage, ep);
      contradicts = (contradicts ||
        proposal / 32 < FIRST(applied, owner) && FIRST(applied, owner) <= proposal / 8 % 4)
    }
  END;
  REQUIRE(NO_FALSE_ALARM, is_put_back || !contradicts);
  W.phase = (W.last < applied.decided_txid || contradicts -> 0 : START)
}

inline acknowledge() {
  note_decision();
  acknowledged = W.log;
  W.committed = W.last;
  WHEN(bound.witness == NAMENODE_WITNESS)
    copy_timelines(applied, W.lineage);
    applied.decided_txid = W.last
  END
}

/* Formats JournalNode 3, and copies all finalized segments to the target set (M5, M7). */
inline fill_target() {
  votes = NEW_SET;
  for (jn : 1 .. 3) { WHEN(N.promised > W.epoch) votes = 0 END }
  WHEN(votes)
    jn = 3;
    WHEN(N.version != COPYING) copy_directory(N, blank) END;
    N.is_confirmed = false;
    N.promised = W.epoch;
    store_membership();
    for (jn : 1 .. 3) {
      EACH_SEGMENT(seg) {
        for (peer : 0 .. 2) {
          WHEN(OFFER.is_final) install_segment(); WHEN(!SEGMENT(jn, seg).is_final) votes = 0 END END
        }
      }
    }
  END
}

/* Moves the writer to its next phase after a quorum has answered. */
inline advance() {
  if
  :: action == TAKE_OVER -> choose_epoch()
  :: action == NEW_EPOCH -> add_timeline()
  :: action == PREPARE -> choose_copy()
  :: action == ACCEPT ->
     WHEN(!W.finished) note_decision(); begin_timeline() END;
     W.source = 0; W.seen_epoch = 0;
     W.phase = FINALIZE_RECOVERED
  :: action == HEARTBEAT || action == FINALIZE_RECOVERED -> end_recovery()
  :: action == START || action == JOURNAL ->
     REQUIRE(NO_LOSS, IS_PREFIX(acknowledged, W.log));
     REQUIRE(ONE_WRITER, is_put_back || W.token == newest_writer);
     WHEN(action == JOURNAL) acknowledge() END;
     W.in_sync = votes;
     W.phase = JOURNAL
  :: action == FINALIZE ->
     W.in_sync = 0;
     W.phase = (W.version == COPYING -> FILL_TARGET : START)
  :: action == FILL_TARGET -> W.version = JOINT; W.phase = STORE_CHANGE
  :: action == STORE_FOUND || action == STORE_CHANGE ->
     if
     :: W.version == JOINT -> W.version = CHANGED
     :: else ->
        W.phase = (action == STORE_FOUND -> RECOVERY : (W.version == CHANGED -> START : JOURNAL))
     fi
  fi
}

inline writer_step() {
  WHEN(action == STORE_CHANGE && !W.version) W.version = COPYING END;
  if
  :: action == TAKE_OVER -> take_over()
#if NODES == 4
  :: action == FILL_TARGET -> fill_target()
#endif
  :: else -> send_request()
  fi;
  WHEN(left.cuts != UNLIMITED)
    WHEN(W.links && W.links != reached && left.cuts) left.cuts-- END;
    W.links = (left.calm_steps || action == TAKE_OVER -> 0 : reached)
  END;
  WHEN(READS_ANSWERS) drop_diverged(votes) END;
  if
  :: IS_QUORUM(votes, W.version) -> advance()
  :: else -> W.phase = 0
  fi;
  WHEN(!W.phase) stop(W) END
}
