/* This is the main file of the model of docs/contributors/quorum-journal.md.

   A step is a request of a writer, a round of a syncer, or a fault. A request arrives at the set
   `reached` of JournalNodes at once, and the writer gets the answers of the subset `heard`. All
   other messages are lost. A writer stops if it gets no quorum, and a takeover replaces the older
   of the two writers at any moment. */

#include "state.pml"
#include "harness.pml"
#include "lineage.pml"
#include "journalnode.pml"
#include "syncer.pml"
#include "writer.pml"

inline put_copies_back() {
  EACH_NODE(jn) {
    WHEN(HAS(copied, jn)) copy_directory(N, snapshot[jn]); copy_directory(snapshot[jn], blank) END
  }
  reached = copied;
  is_put_back = true;
  left.snapshots = 0; decided = 0; newest_writer = 0;
  WHEN(!bound.only_syncers_return) copied = 0 END;
  WHEN(!bound.writers_survive) stop(writer[0]); stop(writer[1]) END;
  /* Without a witness the loss is accepted, so only later acknowledgements must survive. */
  WHEN(bound.witness == NO_WITNESS) acknowledged = 0 END
}

inline fault() {
  if
  :: action == RESTART -> SPEND(left.restarts)
  :: action == DAMAGE -> /* A restart finds segment `actor` unreadable. */
     SPEND(left.damages);
     EACH_NODE(jn) {
       WHEN(HAS(reached, jn) && SEGMENT(jn, actor).last)
         SEGMENT(jn, actor).is_damaged = true;
         WHEN(!SEGMENT(jn, actor).is_final) SEGMENT(jn, actor).last = 0 END
       END
     }
  :: action == SNAPSHOT ->
     SPEND(left.snapshots);
     copied = copied | reached;
     EACH_NODE(jn) { WHEN(HAS(reached, jn)) copy_directory(snapshot[jn], N) END }
  :: action == PUT_BACK -> put_copies_back()
  fi;
  EACH_NODE(jn) { WHEN(action != SNAPSHOT && HAS(reached, jn)) restart() END }
}

/* Compares the finalized segments of each JournalNode with its own ones, and with those of every
   JournalNode that may share a quorum with it. */
#define OURS SEGMENT(jn, seg)
#define THEIRS SEGMENT(peer, other_seg)
inline check_copies() {
  EACH_NODE(jn) {
    for (peer : jn .. NODES - 1) {
      contradicts = false;
      WHEN(peer != jn) compare(N.lineage, node[peer].lineage) END;
      contradictions = contradictions + contradicts;
      for (seg : 1 .. bound.txids) {
        WHEN(OURS.is_final && !contradicts)
          REQUIRE(SAME_DECISION, is_put_back || IS_PREFIX(OURS.log, decided));
          for (other_seg : 1 .. bound.txids) {
            WHEN(THEIRS.is_final)
              REQUIRE(NO_MIXING, IS_PREFIX(OURS.log, THEIRS.log) || IS_PREFIX(THEIRS.log, OURS.log));
              REQUIRE(NO_OVERLAP, (OURS.last < other_seg || THEIRS.last < seg ||
                                   seg == other_seg && OURS.last == THEIRS.last))
            END
          }
        END
      }
    }
  }
}

/* These conditions say which sets of JournalNodes a step may choose. */
#define MAY_REACH(set) \
  (left.calm_steps || WITNESS_IS_REACHABLE && READS_ANSWERS -> set == OLD_SET : \
  (is_put_back && bound.only_syncers_return -> set == copied : \
  (action == TAKE_OVER -> set == ONLY(NODES) - 1 : \
  (W.links && !left.cuts -> set == W.links : IS_QUORUM(set, W.version) || SOMETIMES))))
#define MAY_HEAR(set) (set == reached || SIZE(set) >= 2 && (NODES == 3 || SOMETIMES) && \
  (set & reached) == set && \
  READS_ANSWERS && !left.calm_steps && (action == TAKE_OVER || !W.hears_all))
#define MAY_ASK(set) ((set & MEMBERS(node[actor].version) & ~ONLY(actor)) == set)
#define MAY_COPY(set) (!(set & copied) && SIZE(set | copied) <= bound.put_back)
#define IS_SINGLE(set) (SIZE(set) == 1)

#define IS_BUSY(w) (w.phase && (w.phase != JOURNAL || w.first <= bound.txids))
#define IS_IDLE (!IS_BUSY(writer[0]) && !IS_BUSY(writer[1]))
#define MAY_DISTURB (takeovers && !left.calm_steps && (SOMETIMES || IS_IDLE))
#define AWAITS_PUT_BACK (bound.put_back && !is_put_back)
/* Replacing a writer that has changed nothing yet would only waste a takeover. */
#define MAY_TAKE_OVER (takeovers < (AWAITS_PUT_BACK -> bound.put_back_after : bound.takeovers) && \
  writer[takeovers % bound.writers].phase != NEW_EPOCH)
#define MAY_SYNC(n) (n < NODES && HAS(VOTERS(node[n % NODES].version), n))

inline choose_request() {
  if
  :: MAY_TAKE_OVER && (!takeovers || MAY_DISTURB) ->
     actor = takeovers % bound.writers;
     action = TAKE_OVER
  :: if
     :: IS_BUSY(writer[0]) -> actor = 0
     :: IS_BUSY(writer[1]) -> actor = 1
     fi;
     if
     :: W.phase != JOURNAL || W.last < bound.txids -> action = W.phase
     :: W.phase == JOURNAL && W.last >= W.first -> action = FINALIZE
     :: W.phase == JOURNAL && NODES == 4 && !W.version -> action = STORE_CHANGE
     fi
  fi;
  CHOOSE(reached, MAY_REACH);
  CHOOSE(heard, MAY_HEAR)
}

inline choose_syncer() {
  action = SYNC;
  if
  :: MAY_SYNC(0) -> actor = 0
  :: MAY_SYNC(1) -> actor = 1
  :: MAY_SYNC(2) -> actor = 2
  :: MAY_SYNC(3) -> actor = 3
  fi;
  CHOOSE(reached, MAY_ASK)
}

inline choose_fault() {
  if
  :: MAY_DISTURB && left.restarts -> action = RESTART; CHOOSE(reached, IS_SINGLE)
  :: MAY_DISTURB && left.damages ->
     action = DAMAGE;
     select (actor : 1 .. bound.txids);
     CHOOSE(reached, IS_SINGLE)
  :: MAY_DISTURB && left.snapshots && SIZE(copied) < bound.put_back ->
     action = SNAPSHOT;
     CHOOSE(reached, MAY_COPY)
  :: MAY_DISTURB && copied && !is_put_back && takeovers == bound.put_back_after -> action = PUT_BACK
  fi
}

init {
  read_bounds();
end:
  do
  :: atomic {
       if
       :: choose_request(); d_step { broken = 0; writer_step(); skip }
       :: MAY_DISTURB && left.syncs && !AWAITS_PUT_BACK ->
          choose_syncer(); d_step { broken = 0; sync_round(); skip }
       :: choose_fault(); d_step { broken = 0; fault(); skip }
       fi;
       d_step {
         contradictions = 0;
         check_copies();
         WHEN(bound.prints) print_step() END;
         assert(!(broken & bound.checked));
         WHEN(left.calm_steps) left.calm_steps-- END;
         action = 0; actor = 0; reached = 0; heard = 0;
         sort_nodes();
         skip
       }
       WHEN(is_left_out) break END;
       roll_dice()
     }
  od
}
