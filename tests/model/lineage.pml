/* This file models storage.lineage. */

#define PROGRESS(l) (l.epoch -> 8 * l.epoch + FIRST(l, l.epoch) : 0)

hidden byte contradicts, owner, opponents, worst, worst_doubt, doubt, proposer, proposal, common_end;

inline copy_timelines(target, origin) {
  EACH_EPOCH(ep) { TOKEN(target, ep) = TOKEN(origin, ep); FIRST(target, ep) = FIRST(origin, ep) }
  target.epoch = origin.epoch;
  target.complete_from = origin.complete_from
}

inline copy_lineage(duplicate, original) {
  copy_timelines(duplicate, original);
  duplicate.decided_epoch = original.decided_epoch;
  duplicate.decided_txid = original.decided_txid;
  duplicate.ends_segment = original.ends_segment;
  EACH_EPOCH(ep) { PROPOSAL(duplicate, ep) = PROPOSAL(original, ep) }
  duplicate.has_diverged = original.has_diverged
}

inline add_proposals(learner, teacher) {
  proposer = 0; /* It stays 0 before the first timeline. */
  EACH_EPOCH(ep) {
    proposer = proposer | TOKEN(learner, ep);
    PROPOSAL(learner, ep) = (proposer -> MAX(PROPOSAL(learner, ep), PROPOSAL(teacher, ep)) : 0)
  }
}

inline merge(own, theirs) {
  own.ends_segment = (own.ends_segment && own.decided_txid >= theirs.decided_txid ||
                      theirs.ends_segment && theirs.decided_txid >= own.decided_txid);
  WHEN(!own.epoch || theirs.decided_txid > own.decided_txid ||
       theirs.decided_txid == own.decided_txid && theirs.decided_epoch < own.decided_epoch)
    own.decided_epoch = theirs.decided_epoch;
    own.decided_txid = theirs.decided_txid
  END;
  WHEN(PROGRESS(theirs) > PROGRESS(own)) copy_timelines(own, theirs) END;
  add_proposals(own, theirs)
}

/* Sets `owner` to the epoch of the timeline of a transaction, or to 0 if that is unknown. */
inline timeline_at(known, txid) {
  owner = 0;
  EACH_EPOCH(ep) {
    WHEN(FIRST(known, ep) && FIRST(known, ep) <= txid && ep >= known.complete_from) owner = ep END
  }
}
#define SAME_TIMELINE(a, b, e) (TOKEN(a, e) == TOKEN(b, e) && FIRST(a, e) == FIRST(b, e))

inline find_ignored(one, other) {
  EACH_EPOCH(ep) {
    contradicts = (contradicts ||
      USES(BEGAN_TOO_EARLY) && ep > one.decided_epoch &&
        FIRST(other, ep) && FIRST(other, ep) <= one.decided_txid ||
      USES(TWO_TOKENS) && TOKEN(one, ep) && TOKEN(other, ep) && TOKEN(one, ep) != TOKEN(other, ep) ||
      USES(MISSING_TIMELINE) && FIRST(one, ep) && !TOKEN(other, ep) &&
        ep > one.complete_from && ep > other.complete_from && ep < other.epoch)
  }
  WHEN(USES(UNKNOWN_BEGINNING) && other.epoch > one.decided_epoch)
    timeline_at(one, one.decided_txid);
    contradicts = (contradicts || owner >= other.complete_from && !SAME_TIMELINE(one, other, owner))
  END;
  for (proposer : one.decided_epoch + 1 .. other.epoch) {
    proposal = PROPOSAL(other, proposer);
    WHEN(proposal && proposal / 32 <= one.decided_txid)
      timeline_at(one, proposal / 32);
      contradicts = (contradicts || USES(STALE_PROPOSAL) && proposal % 8 && proposal % 8 < owner ||
        proposal % 8 && other.decided_epoch == proposer && other.ends_segment &&
          other.decided_txid == proposal / 8 % 4 && other.decided_txid < one.decided_txid ||
        USES(LONGER_PROPOSAL) && one.ends_segment && proposal / 8 % 4 > one.decided_txid);
      common_end = MIN(proposal / 8 % 4, one.decided_txid);
      timeline_at(one, common_end);
      WHEN(USES(LONGER_PROPOSAL) && owner && FIRST(one, owner) > proposal / 32) contradicts = true END
    END
  }
  contradicts = (contradicts || one.has_diverged && one.epoch < other.complete_from)
}

/* Sets `contradicts`. */
inline compare(ours, yours) {
  contradicts = false;
  WHEN(ours.epoch && yours.epoch) find_ignored(ours, yours); find_ignored(yours, ours) END;
  REQUIRE(NO_FALSE_ALARM, is_put_back || !contradicts)
}

/* Removes JournalNodes from a set until the others agree, as `diverged` does. Before a put-back,
   check_copies has shown that all of them agree. */
inline drop_diverged(group) {
  do
  :: !is_put_back -> break
  :: else ->
     worst_doubt = 0;
     EACH_NODE(peer) {
       opponents = 0;
       EACH_NODE(rival) {
         WHEN(peer != rival && HAS(group, peer) && HAS(group, rival))
           compare(node[peer].lineage, node[rival].lineage);
           opponents = opponents + contradicts
         END
       }
       doubt = 16 * opponents + 8 * node[peer].lineage.has_diverged - node[peer].lineage.epoch + 7;
       WHEN(opponents && doubt > worst_doubt) worst = peer; worst_doubt = doubt END
     }
     if
     :: worst_doubt -> group = group & ~ONLY(worst)
     :: else -> break
     fi
  od;
  skip
}
