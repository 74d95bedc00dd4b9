/* This file models one round of journal.syncer, in which JournalNode N asks the peers `reached`. */

#define OFFER SEGMENT(peer, seg)
#define COVERS_OPEN(first, last) (first <= N.open_first && N.open_first <= last)

hidden byte views, holders, doubted, sources, offered_last, ends_differ, overlaps, unlike;
hidden byte wanted_from[FIRST_MAX + 1];

/* Sets `overlaps` if N has another finalized segment with a txid of the offered one. */
inline find_overlap() {
  overlaps = false;
  for (other_seg : 1 .. OFFER.last) {
    WHEN(SEGMENT(jn, other_seg).is_final && SEGMENT(jn, other_seg).last >= seg)
      overlaps = (overlaps || other_seg != seg || SEGMENT(jn, seg).last != OFFER.last)
    END
  }
}

/* Sets `wanted_from` and `sources`, as catchup.plan does. The former rules doubted no peer. */
inline plan() {
  doubted = 0;
  sources = 0;
  EACH_SEGMENT(seg) {
    holders = 0; unlike = 0; ends_differ = false; wanted_from[seg] = 0;
    EACH_NODE(peer) {
      WHEN(HAS(views, peer) && OFFER.is_final)
        find_overlap();
        ends_differ = (ends_differ || overlaps || holders && OFFER.last != offered_last);
        WHEN(overlaps || !SEGMENT(jn, seg).is_final) unlike = unlike | ONLY(peer) END;
        holders = holders | ONLY(peer);
        offered_last = OFFER.last
      END
    }
    WHEN(ends_differ && bound.rules) doubted = doubted | unlike END;
    WHEN(!ends_differ && !COVERS_OPEN(seg, offered_last) &&
         (!SEGMENT(jn, seg).is_final || SEGMENT(jn, seg).is_damaged))
      wanted_from[seg] = holders & ~doubted;
      sources = sources | wanted_from[seg]
    END
  }
}

inline follow_peer() {
  compare(N.lineage, node[peer].lineage);
  UNLESS_REFUSED(!contradicts)
    WHEN(N.lineage.epoch || node[peer].lineage.epoch >= N.promised)
      merge(N.lineage, node[peer].lineage);
      N.promised = MAX(N.promised, N.lineage.epoch)
    END;
    WHEN(node[peer].is_confirmed && !N.is_confirmed)
      N.committed = MAX(N.committed, node[peer].committed)
    END
  END
}

inline install_segment() {
  find_overlap();
  WHEN(!overlaps && !OFFER.is_damaged && !COVERS_OPEN(seg, OFFER.last) &&
       (!SEGMENT(jn, seg).is_final || SEGMENT(jn, seg).is_damaged))
    set_segment(SEGMENT(jn, seg), OFFER.last, OFFER.log, true);
    drop_accepted(SEGMENT(jn, seg))
  END
}

/* A search does not count a round that changes nothing. This number shows what N has learned. */
#define KNOWLEDGE (PROGRESS(N.lineage) << 12 | N.lineage.decided_epoch << 8 | \
  N.lineage.decided_txid << 4 | N.committed << 1 | N.lineage.has_diverged)
hidden int knowledge_before;

inline sync_round() {
  jn = actor;
  knowledge_before = KNOWLEDGE;
  views = 0;
  EACH_NODE(peer) {
    WHEN(HAS(reached, peer))
      compare(N.lineage, node[peer].lineage);
      WHEN(!contradicts) views = views | ONLY(peer) END
    END
  }
  WHEN(SIZE(reached & ~views) >= 2) N.lineage.has_diverged = true END;
  drop_diverged(views);
  plan();
  ok = true;
  EACH_NODE(peer) {
    WHEN(HAS(views, peer) && node[peer].lineage.epoch && (HAS(sources, peer) || !N.is_confirmed))
      follow_peer()
    END
  }
  EACH_SEGMENT(seg) {
    EACH_NODE(peer) { WHEN(ok && HAS(wanted_from[seg], peer)) install_segment() END }
  }
  WHEN(sources || KNOWLEDGE != knowledge_before || IS_SIMULATION) SPEND(left.syncs) END
}
