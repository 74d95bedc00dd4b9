/* This file declares the bounds, the state and the properties. */

#define EPOCH_MAX 5
#define TXID_MAX 3
#define FIRST_MAX 4 /* A writer may start an empty segment after the last transaction. */
#define UNLIMITED 255
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))

/* The class Bounds in spin.py explains these fields. `left` counts down what a path may use. */
typedef Bounds {
  byte takeovers, writers, txids, checked, prints, omits_stale_copies;
  short rules;
  byte put_back, put_back_after, witness, writers_survive, only_syncers_return
}
typedef Budget { byte calm_steps, cuts, restarts, syncs, damages, snapshots }
hidden Bounds bound;
Budget left;
#define SPEND(count) count = (count == UNLIMITED -> UNLIMITED : count - 1)

/* The class Rule in spin.py explains the rules that a search can switch off. */
#define BEGAN_TOO_EARLY 1
#define TWO_TOKENS 2
#define MISSING_TIMELINE 4
#define UNKNOWN_BEGINNING 8
#define EQUALLY_LONG_JOURNAL 16
#define WITNESSES_IN_EACH_STEP 32
#define ACCEPTED_IS_DECIDED 64
#define STALE_PROPOSAL 128
#define LONGER_PROPOSAL 256
#define STALE_COPY_ASIDE 512
#define USES(rule) (bound.rules & rule)

#define NO_WITNESS 0
#define JOURNALNODE_WITNESS 1
#define NAMENODE_WITNESS 2
#define WITNESS_IS_REACHABLE (is_put_back && bound.witness == JOURNALNODE_WITNESS)

/* A set is a bit mask. */
#define ONLY(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define SIZE(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3))
#define EACH_NODE(n) for (n : 0 .. NODES - 1)
#define EACH_SEGMENT(n) for (n : 1 .. bound.txids + 1)
#define EACH_EPOCH(n) for (n : 1 .. bound.takeovers)

/* With NODES = 4, JournalNode 3 replaces JournalNode 0. The record has these versions. */
#define COPYING 1
#define JOINT 2
#define CHANGED 3
#define OLD_SET 7
#define NEW_SET 14
#define MEMBERS(v) (v == CHANGED -> NEW_SET : OLD_SET)
#define VOTERS(v) (v == JOINT -> OLD_SET | NEW_SET : MEMBERS(v))
#define RANK(holder) (4 * holder.record_epoch + holder.version)
#if NODES == 3
#define IS_QUORUM(set, v) (((set) & ((set) - 1)) != 0)
#else
#define IS_QUORUM(set, v) \
  ((v == CHANGED || SIZE((set) & OLD_SET) >= 2) && (v < JOINT || SIZE((set) & NEW_SET) >= 2))
#endif

/* A log is an octal number. Digit n from the right is the token of the writer of txid n. */
#define UP_TO(log, txid) ((log) & ((1 << 3 * (txid)) - 1))
#define LENGTH(log) ((log > 0) + (log > 7) + (log > 63))
#define IS_PREFIX(a, b) (a == UP_TO(b, LENGTH(a)))

typedef Lineage {
  byte epoch; /* The epoch is 0 if the lineage is unknown. */
  byte tokens[EPOCH_MAX], firsts[EPOCH_MAX], proposals[EPOCH_MAX];
  byte complete_from, decided_epoch, decided_txid;
  bit ends_segment, has_diverged
}
#define TOKEN(lineage, epoch) lineage.tokens[epoch - 1]
#define FIRST(lineage, epoch) lineage.firsts[epoch - 1]
/* A proposal is 32 * first txid + 8 * last txid + seen epoch. */
#define PROPOSAL(lineage, epoch) lineage.proposals[epoch - 1]

typedef Segment {
  bit exists, is_final, is_damaged, accepted_as_final;
  unsigned accepted_epoch : 3;
  unsigned last : 3; /* The last txid is 0 if the segment is empty. */
  unsigned log : 9   /* The log includes the earlier segments. Only the properties depend on it. */
}

typedef Node {
  Segment segments[FIRST_MAX];
  Lineage lineage;
  byte promised, writer_epoch, committed;
  unsigned record_epoch : 3;
  unsigned version : 2;
  /* A restart clears the remaining fields. */
  unsigned open_first : 3;
  bit is_confirmed, has_had_writer
}
#define SEGMENT(n, first) node[n].segments[first - 1]
#define IS_FORMATTED(n) (n < 3 || node[n].version)

/* The phase of a writer names its next request. A writer without a phase has stopped. */
mtype = { NEW_EPOCH, STORE_FOUND, HEARTBEAT, PREPARE, ACCEPT, FINALIZE_RECOVERED, START, JOURNAL,
          FINALIZE, STORE_CHANGE, FILL_TARGET, TAKE_OVER, SYNC, RESTART, DAMAGE, SNAPSHOT, PUT_BACK }

typedef Writer {
  short log;
  mtype phase;
  byte token, epoch, first, last, committed, record_epoch, version;
  byte seen_epoch; /* This epoch of the chosen copy is 0 if that copy is finalized. */
  byte links, in_sync, source, finished; /* These fields are sets of JournalNodes. */
  bool hears_all; /* The takeover waits for the witnesses (Q10). */
  bool all_promised; /* This field is set only if a NameNode is the witness. */
  Lineage lineage
}

Node node[NODES];
Node snapshot[NODES];
Writer writer[2];
Lineage applied; /* A NameNode that is a witness has applied every acknowledged transaction. */
byte takeovers, copied;
bool is_put_back;
bool is_left_out; /* The path ends here, because the bounds omit the recovery of a stale copy. */
hidden Node blank;

/* Each step begins with the choice of these values, and clears them at its end. */
mtype action;
byte actor, reached, heard;
#define W writer[actor]

/* Only the properties read these variables. */
short acknowledged, decided;
byte newest_writer;

/* The class Property in spin.py explains the properties. */
#define NO_LOSS 1
#define ONE_WRITER 2
#define SAME_DECISION 4
#define NO_FALSE_ALARM 8
#define NO_MIXING 16
#define NO_OVERLAP 32
hidden byte broken, contradictions;
#define REQUIRE(property, holds) broken = broken | ((holds) -> 0 : property)

/* Hidden variables are no part of the state, so none of them carries a value to the next step. */
hidden byte jn, peer, rival, ep, seg, other_seg;
#define N node[jn]

#define WHEN(condition) if :: else :: (condition) ->
#define END fi
