/* This file connects the model to the tests, and has no rules of the protocol. SEARCH is defined
   for an exhaustive search, and undefined for a random simulation. */

#define OPTION(name, IS_ALLOWED, set) :: IS_ALLOWED(set) -> name = set
#define SETS_OF_THREE(n, a) OPTION(n, a, 3) OPTION(n, a, 5) OPTION(n, a, 6) OPTION(n, a, 7) \
  OPTION(n, a, 1) OPTION(n, a, 2) OPTION(n, a, 4)
#if NODES == 3
#define CHOOSE(n, a) if SETS_OF_THREE(n, a) fi
#else
#define CHOOSE(n, a) if SETS_OF_THREE(n, a) OPTION(n, a, 8) OPTION(n, a, 9) OPTION(n, a, 10) \
  OPTION(n, a, 11) OPTION(n, a, 12) OPTION(n, a, 13) OPTION(n, a, 14) OPTION(n, a, 15) fi
#endif

#ifdef SEARCH
/* The bounds come from the environment, so that one compilation serves many searches. */
#define BOUND(name) c_code { bound.name = atoi(getenv(#name)); }
#define BUDGET(name) c_code { now.left.name = atoi(getenv(#name)); }
#define IS_SIMULATION false
#define SOMETIMES true
#define roll_dice()
#else
#define BOUND(name) bound.name = given_##name
#define BUDGET(name) left.name = given_##name
#define IS_SIMULATION true
/* A simulation makes faults rare, because its writers would otherwise hardly ever write. */
byte dice;
#define SOMETIMES (dice == 0)
#define roll_dice() select (dice : 0 .. 5)
#endif

#define read_bounds() atomic { \
  BOUND(takeovers); BOUND(writers); BOUND(txids); BOUND(put_back); BOUND(witness); \
  BOUND(writers_survive); BOUND(only_syncers_return); BOUND(rules); BOUND(checked); \
  BOUND(prints); BUDGET(calm_steps); BUDGET(cuts); BUDGET(restarts); BUDGET(syncs); \
  BUDGET(damages); BUDGET(snapshots); BOUND(put_back_after); BOUND(omits_stale_copies) }

#if defined(SEARCH) && NODES == 3
/* The JournalNodes are interchangeable, so sorting them saves up to five states in six. */
#define SWAP_BITS(set) set = set ^ (HAS(set, jn) != HAS(set, jn + 1)) * (3 << jn)
#define ORDER(array) memcmp(&now.array[jn], &now.array[jn + 1], sizeof(struct Node))
#define SWAP(array) \
  { struct Node kept = now.array[jn]; now.array[jn] = now.array[jn + 1]; now.array[jn + 1] = kept; }
#define sort_nodes() \
  for (rival : 0 .. 2) { \
    jn = rival % 2; \
    c_code { ok = (ORDER(node) ? ORDER(node) : ORDER(snapshot)) < 0; }; \
    WHEN(ok) c_code { SWAP(node) SWAP(snapshot) }; swap_in_sets() END \
  }

inline swap_in_sets() {
  SWAP_BITS(copied);
  for (peer : 0 .. 1) {
    SWAP_BITS(writer[peer].links); SWAP_BITS(writer[peer].in_sync);
    SWAP_BITS(writer[peer].source); SWAP_BITS(writer[peer].finished)
  }
  WHEN(bound.prints) printf("@swap %d\n", jn) END
}
#else
#define sort_nodes() skip
#endif

inline print_lineage(shown) {
  printf(" from=%d decided=%d:%d:%d diverged=%d", shown.complete_from,
         shown.decided_epoch, shown.decided_txid, shown.ends_segment, shown.has_diverged);
  EACH_EPOCH(ep) {
    WHEN(TOKEN(shown, ep)) printf(" (%d,%d,%d)", ep, TOKEN(shown, ep), FIRST(shown, ep)) END
  }
  EACH_EPOCH(ep) { WHEN(PROPOSAL(shown, ep)) printf(" %d:%d", ep, PROPOSAL(shown, ep)) END }
  printf("\n")
}

/* Prints the step and the state after it. Cluster.describe in replay.py has the same format. */
inline print_step() {
  printf("@step "); printm(action); printf(" %d %d %d %d\n", actor, reached, heard, broken);
  EACH_NODE(jn) {
    printf("@node promised=%d writer=%d committed=%d:%d open=%d:%d record=%d:%d",
           N.promised, N.writer_epoch, N.committed, N.is_confirmed, N.open_first,
           N.has_had_writer, N.record_epoch, N.version);
    EACH_SEGMENT(seg) {
      WHEN(SEGMENT(jn, seg).exists)
        printf(" [%d-%d log=%o final=%d damaged=%d accepted=%d:%d]", seg, SEGMENT(jn, seg).last,
               SEGMENT(jn, seg).log, SEGMENT(jn, seg).is_final, SEGMENT(jn, seg).is_damaged,
               SEGMENT(jn, seg).accepted_epoch, SEGMENT(jn, seg).accepted_as_final)
      END
    }
    print_lineage(N.lineage)
  }
  for (peer : 0 .. 1) {
    WHEN(writer[peer].phase)
      printf("@writer "); printm(writer[peer].phase);
      printf(" epoch=%d %d-%d log=%o",
             writer[peer].epoch, writer[peer].first, writer[peer].last, writer[peer].log);
      print_lineage(writer[peer].lineage)
    END
  }
  printf("@pairs contradictions=%d\n", contradictions)
}
