"""Driver. GET /imagetransfer: images and finalized segments, as Hadoop's ImageServlet sends them.

`GET /imagetransfer` on a NameNode takes `getimage=1&txid=N` (or `latest`) or
`getedit=1&startTxId=A&endTxId=B`, with `storageInfo`. Images come with `X-MD5-Digest`. The status
is 403 if `storageInfo` differs, and 410 for any other failure.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from email.utils import formatdate

from hdfsd.base.config.settings.namenode import CheckpointSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import StorageInfo, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import FileBody, HttpResponse
from hdfsd.base.storage.upgrade_states import CURRENT, WENT_BACK
from hdfsd.daemons.web.server.paced_files import paced
from hdfsd.journal.editlog import files
from hdfsd.namenode.history.known_lineage import timeline_of_image
from hdfsd.namenode.secondary.primary import WENT_BACK_HEADER
from hdfsd.namenode.standby.image_upload import TIMELINE_HEADER
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.rollback_images import ROLLBACK

ILLEGAL = "Illegal parameters to TransferFsImage"


class Refused(HdfsdError):
    """The refusal of a request, with its HTTP status."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(text)
        self.status = status


class StoredFiles:
    def __init__(
        self,
        storage: NameStorage,
        storage_info: Callable[[], StorageInfo],
        disk: Disk,
        clock: Clock,
        settings: CheckpointSettings | None = None,
    ) -> None:
        self._bandwidth = settings.download_bandwidth if settings else 0
        self._bootstrap_bandwidth = settings.bootstrap_bandwidth if settings else 0
        self._storage = storage
        self._storage_info = storage_info
        self._disk = disk
        self._clock = clock

    def get(self, query: Mapping[str, str]) -> HttpResponse:
        """Returns the requested image or segment. Raises Refused, ValueError or OSError, and
        CorruptData for an image without its digest."""
        if len({"getimage", "getedit", "getaliasmap"} & set(query)) != 1:
            raise ValueError(ILLEGAL)
        self.check_storage(query.get("storageInfo"))
        if "getimage" in query:
            is_bootstrap = query.get("bootstrapstandby", "").lower() == "true"
            bandwidth = self._bootstrap_bandwidth if is_bootstrap else self._bandwidth
            return self._image(query.get("txid", ""), bandwidth)
        if "getedit" in query:
            return self._edits(number(query, "startTxId"), number(query, "endTxId"))
        raise ValueError("alias maps are not implemented in hdfsd; see docs/reference/coverage.md")

    def _image(self, txid: str, bandwidth: int) -> HttpResponse:
        newest = self._storage.newest_image_txid()
        wanted = newest if txid == "latest" else TxId(int(txid))
        image = None
        if wanted is not None:
            image = self._storage.image_at(wanted) or self._storage.image_at(wanted, ROLLBACK)
        if image is None:
            raise ValueError(f"Could not find image with txid {txid}")
        headers = {"X-MD5-Digest": self._storage.stored_md5(image.path)}
        if self._disk.exists(f"{image.path.rsplit('/', 2)[0]}/{WENT_BACK}"):
            headers[WENT_BACK_HEADER] = "true"
        if timeline := timeline_of_image(self._storage.lineage(), image.txid):
            headers[TIMELINE_HEADER] = ":".join(map(str, timeline))
        return self._file(image.path, headers, bandwidth)

    def _edits(self, first_txid: int, last_txid: int) -> HttpResponse:
        name = files.finalized_name(first_txid, last_txid)
        for directory in self._storage.edits_dirs:
            path = f"{directory}/{CURRENT}/{name}"
            if self._disk.exists(path):
                return self._file(path, {}, self._bandwidth)
        raise ValueError(f"No edits segment {first_txid} to {last_txid} is stored here")

    def _file(self, path: str, more: dict[str, str], bandwidth: int) -> HttpResponse:
        file = self._disk.open_to_read(path)
        size = file.size()
        name = path.rpartition("/")[2]
        now = formatdate(self._clock.wall_ms() / 1000, usegmt=True)
        headers = {
            "Content-Length": str(size),
            "Content-Disposition": f"attachment; filename={name}",
            "X-Image-Edits-Name": name,
            "Content-Type": "application/octet-stream",
            "Cache-Control": "no-cache",
            "Expires": now,
            "Date": now,
            "Pragma": "no-cache",
            "X-Content-Type-Options": "nosniff",
            "X-FRAME-OPTIONS": "SAMEORIGIN",
            "X-XSS-Protection": "1; mode=block",
            **more,
        }
        return HttpResponse(
            200, headers, paced(FileBody(file, size), bandwidth, self._clock, self._disk)
        )

    def check_storage(self, theirs: str | None) -> None:
        """Raises Refused if the caller expects another namespace."""
        ours = self._storage_info().colon_form()
        if theirs is not None and theirs != ours:
            raise Refused(
                403,
                f"This namenode has storage info {ours} but the secondary expected {theirs}",
            )


def number(query: Mapping[str, str], key: str) -> int:
    """Returns a required numeric parameter. Raises ValueError."""
    text = query.get(key)
    if text is None:
        raise ValueError(f"the parameter {key} is missing")
    return int(text)
