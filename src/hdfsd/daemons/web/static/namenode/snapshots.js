// The snapshot tab of a NameNode's page: the snapshottable directories, and each snapshot.

import { loginNote, panel } from "/static/daemon.js";
import { element, encoded, permissions, show, table, time } from "/static/page.js";

const inFiles = (path) => element("a", { href: `/explorer.html#${encoded(path)}` }, path);

export function showSnapshots({ SnapshotInfo: info }) {
  if (info?.Withheld) return show("snapshots", panel("Snapshots", loginNote()));
  show(
    "snapshots",
    panel("Directories with snapshots", table("Snapshottable directories", [
      { title: "Directory", value: (row) => row.path, cell: (row) => inFiles(row.path), long: true },
      { title: "Snapshots", value: (row) => row.snapshotNumber, number: true },
      { title: "Snapshot quota", value: (row) => row.snapshotQuota, number: true },
      { title: "Changed", value: (row) => row.modificationTime, cell: (row) => time(row.modificationTime), tight: true },
      { title: "Permissions", value: (row) => permissions(row.permission) },
      { title: "Owner", value: (row) => row.owner },
      { title: "Group", value: (row) => row.group },
    ], info?.SnapshottableDirectories ?? [], { caption: false, empty: "No directory may have snapshots: hdfs dfsadmin -allowSnapshot PATH allows them." })),
    panel("Snapshots", table("Snapshots", [
      { title: "Snapshot", value: (row) => row.snapshotDirectory, cell: (row) => inFiles(row.snapshotDirectory), long: true },
      { title: "Taken or renamed", value: (row) => row.modificationTime, cell: (row) => time(row.modificationTime), tight: true },
      { title: "Number", value: (row) => row.snapshotID, number: true },
    ], info?.Snapshots ?? [], { caption: false })),
  );
}
