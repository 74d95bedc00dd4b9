"""Core. Decides when a standby saves an image, which peers it offers it to, and when it retries.

Saving and uploading are decided separately, so that no peer can make the standby save again: a save
is due only by the transactions or the time since the last one, and each peer is offered an image
according to its own replies. A peer that took or rejected an image is not offered the same one
again. A peer that was unreachable, or whose upload was interrupted, is tried again after a delay
that doubles each time, up to one checkpoint period, until there is a newer image.

Whether a peer is offered a new image follows Hadoop (StandbyCheckpointer; HDFS-12979, HDFS-14646):
always after it took our last one, otherwise when it has taken none of ours for a quiet period. So
one of several standbys supplies the others with images, and the rest take over when it fails.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.config.settings.namenode import CheckpointSettings
from hdfsd.base.ids import Address, TxId

BACKOFF_DOUBLINGS_MAX = 16


class Outcome(Enum):
    """Result of offering an image to a peer."""

    TAKEN = "taken"
    NOT_WANTED = "not wanted"
    """The peer already has this image, a newer one or a recent enough one, or it is a standby that
    saves its own images."""
    BUSY = "busy with another upload"
    UNREACHABLE = "unreachable"
    BROKEN = "broken off"
    REFUSED = "refused"
    """The peer refused the image for a reason that an operator should look into."""


SETTLED = frozenset({Outcome.TAKEN, Outcome.NOT_WANTED})
"""After these outcomes, the image is not offered to the peer again."""


@dataclass(slots=True)
class Receiver:
    """State of one peer."""

    peer: Address
    is_primary: bool = True
    """Whether the peer's last final reply was that it took the image."""
    taken_ms: int | None = None
    """When the peer last took one of our images."""
    taken_txid: TxId | None = None
    wanted_txid: TxId | None = None
    """The image that has yet to be offered to the peer."""
    sending_txid: TxId | None = None
    """The image that is being uploaded."""
    failures: int = 0
    """Consecutive failures since the peer's last final reply."""
    retry_ms: int = 0
    outcome: Outcome | None = None
    detail: str = ""
    bytes_resumed: int = 0
    """Bytes of the last upload that the peer had kept from an interrupted one."""


class Checkpoints:
    """The schedule of one standby's saves and uploads. All times come from one monotonic clock."""

    def __init__(
        self,
        settings: CheckpointSettings,
        peers: Sequence[Address],
        *,
        now_ms: int,
        image_age_ms: int = 0,
    ) -> None:
        """Starts the schedule from `image_age_ms`, the age of the newest image. Hadoop counts from
        the start of the process instead, so a standby that restarts again and again never saves,
        and has more to replay each time."""
        self._settings = settings
        self.receivers = {peer: Receiver(peer) for peer in peers}
        self._saved_ms = now_ms - max(0, image_age_ms)
        self._save_failures = 0
        self._save_retry_ms = now_ms

    @property
    def check_interval_ms(self) -> int:
        """Returns the interval between checks (CheckpointConf.getCheckPeriod)."""
        return min(self._settings.check_period_ms, self._settings.period_ms)

    @property
    def quiet_ms(self) -> int:
        """Returns how long after a peer took our last image it is offered images again in any case
        (CheckpointConf.getQuietPeriod)."""
        return int(self._settings.period_ms * self._settings.quiet_multiplier)

    # --- saving ---

    def due(self, *, applied_txid: TxId, image_txid: TxId, now_ms: int) -> str | None:
        """Returns the reason to save now, or None (StandbyCheckpointer.doWork)."""
        uncheckpointed = applied_txid - image_txid
        if uncheckpointed <= 0 or now_ms < self._save_retry_ms:
            return None
        if uncheckpointed >= self._settings.txns:
            return f"{uncheckpointed} transactions since the last image"
        since_ms = now_ms - self._saved_ms
        if since_ms >= self._settings.period_ms:
            return f"{since_ms // 1000} s since the last one, {uncheckpointed} transactions"
        return None

    def saved(self, txid: TxId, now_ms: int) -> None:
        """Records a new image, which peers are offered from now on."""
        self._saved_ms = self._save_retry_ms = now_ms
        self._save_failures = 0
        for receiver in self.receivers.values():
            if self._is_supplied(receiver, now_ms):
                # After failures, a peer is tried at once, but the delay of the next retry is kept.
                receiver.wanted_txid, receiver.retry_ms = txid, now_ms
            else:
                receiver.wanted_txid = None

    def _is_supplied(self, receiver: Receiver, now_ms: int) -> bool:
        if receiver.is_primary or receiver.taken_ms is None:
            return True
        return now_ms - receiver.taken_ms >= self.quiet_ms

    def save_failed(self, now_ms: int) -> int:
        """Records a failed save and returns the delay until the next attempt, so that a full disk
        is not written to at every check."""
        wait_ms = self._backoff_ms(self._save_failures)
        self._save_failures += 1
        self._save_retry_ms = now_ms + wait_ms
        return wait_ms

    def _backoff_ms(self, failures: int) -> int:
        doubled = self.check_interval_ms << min(failures, BACKOFF_DOUBLINGS_MAX)
        return min(doubled, max(self._settings.period_ms, self.check_interval_ms))

    # --- uploading ---

    def offers(self, now_ms: int) -> list[Receiver]:
        """Returns the peers that should be offered their `wanted_txid` now."""
        idle = [one for one in self.receivers.values() if one.sending_txid is None]
        due = [one for one in idle if one.wanted_txid is not None and now_ms >= one.retry_ms]
        if self._settings.uploads_in_parallel:
            return due
        # A peer that keeps failing must not take every turn.
        due.sort(key=lambda one: one.failures)
        return due[:1] if len(idle) == len(self.receivers) else []

    def began(self, receiver: Receiver) -> None:
        assert receiver.sending_txid is None, "one upload to a peer at a time"
        receiver.sending_txid = receiver.wanted_txid

    def ended(self, receiver: Receiver, outcome: Outcome, detail: str, now_ms: int) -> int | None:
        """Records the end of an upload. Returns the delay until the peer is offered the same image
        again, or None if it never is."""
        txid, receiver.sending_txid = receiver.sending_txid, None
        assert txid is not None, "nothing was being sent"
        receiver.outcome, receiver.detail = outcome, detail
        if outcome is Outcome.TAKEN:
            receiver.is_primary = True
            receiver.taken_ms, receiver.taken_txid = now_ms, txid
        elif outcome is Outcome.NOT_WANTED:
            receiver.is_primary = False
        if outcome not in SETTLED:
            wait_ms = self._backoff_ms(receiver.failures)
            receiver.failures += 1
        else:
            wait_ms = receiver.failures = 0
        if receiver.wanted_txid != txid:
            return None  # A newer image was saved meanwhile; the next check offers that one.
        if outcome in SETTLED:
            receiver.wanted_txid = None
            return None
        receiver.retry_ms = now_ms + wait_ms
        return wait_ms
