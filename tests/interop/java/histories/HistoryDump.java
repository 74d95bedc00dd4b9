package org.apache.hadoop.hdfs.server.namenode;

import java.io.IOException;
import java.util.*;
import org.apache.hadoop.fs.XAttr;
import org.apache.hadoop.fs.permission.AclEntry;
import org.apache.hadoop.hdfs.protocol.*;
import org.apache.hadoop.hdfs.server.blockmanagement.BlockInfo;
import org.apache.hadoop.hdfs.server.namenode.FSDirectory.DirOp;
import org.apache.hadoop.hdfs.server.namenode.snapshot.Snapshot;

/** The files that Hadoop shows, in the form of tests/interop/histories/dumps.py. */
class HistoryDump {
  /** The names that the steps give to files and directories. */
  private static final String NAMES = "pqrst";

  private final Set<Long> ancestors = new HashSet<>();
  private final FSNamesystem system;
  private final FSPermissionChecker checker;
  private final Map<String, Map<String, Object>> entries = new LinkedHashMap<>();

  HistoryDump(FSNamesystem system) throws IOException {
    this.system = system;
    checker = system.getPermissionChecker();
  }

  /** The present paths below a directory, from which the next step is chosen. */
  static class Outline {
    /** A directory has the length -1, and a link -2. */
    final Map<String, Long> lengths = new LinkedHashMap<>();
    final Map<String, List<String>> snapshots = new LinkedHashMap<>();

    Outline add(INode inode, String path) {
      if (!inode.isDirectory()) {
        lengths.put(path, inode.isFile() ? inode.asFile().computeFileSize() : -2);
        return this;
      }
      lengths.put(path, -1L);
      INodeDirectory directory = inode.asDirectory();
      if (directory.isSnapshottable()) {
        snapshots.put(path, new ArrayList<>());
        for (Snapshot each : directory.getDirectorySnapshottableFeature().getSnapshotList()) {
          snapshots.get(path).add(each.getRoot().getLocalName());
        }
      }
      for (INode child : directory.getChildrenList(Snapshot.CURRENT_STATE_ID)) {
        add(child, path + "/" + child.getLocalName());
      }
      return this;
    }
  }

  Object everything() throws IOException {
    list("");
    return entries;
  }

  /** Dumps a new snapshot. It marks open files, and the bytes that a truncation is cutting off. */
  Object snapshot(String path) throws IOException {
    add(path, system.getFileInfo(path, false, false, false));
    for (Map<String, Object> entry : entries.values()) {
      INode inode = system.dir.getInode((Long) entry.get("id"));
      if (inode == null || !inode.isFile() || !inode.asFile().isUnderConstruction()) continue;
      entry.put("open", true);
      BlockInfo last = inode.asFile().getLastBlock();
      if (last == null || last.isComplete()) continue;
      Block cut = last.getUnderConstructionFeature().getTruncateBlock();
      if (last.equals(cut)) entry.put("cut", last.getNumBytes() - cut.getNumBytes());
    }
    return entries;
  }

  private void list(String path) throws IOException {
    DirectoryListing listing = system.getListing(path.isEmpty() ? "/" : path, new byte[0], false);
    if (listing == null) throw new IOException("the directory is listed, but does not exist");
    for (HdfsFileStatus status : listing.getPartialListing()) {
      add(path + "/" + status.getLocalName(), status);
    }
  }

  private void add(String path, HdfsFileStatus status) {
    Map<String, Object> entry = new LinkedHashMap<>();
    entries.put(path, entry);
    entry.put("id", status.getFileId());
    entry.put("mode", status.getPermission().toShort());
    entry.put("owner", status.getOwner() + ":" + status.getGroup());
    entry.put("mtime", status.getModificationTime());
    entry.put("policy", status.getStoragePolicy());
    if (status.getErasureCodingPolicy() != null) {
      entry.put("striping", status.getErasureCodingPolicy().getId());
    }
    try {
      if (status.isSymlink()) {
        entry.put("target", new String(status.getSymlinkInBytes()));
        return;
      }
      if (status.isDirectory()) addDirectory(path, status, entry);
      else addFile(path, status, entry);
      addAttributes(path, entry);
    } catch (IOException | RuntimeException | AssertionError | StackOverflowError error) {
      entry.put("error", Histories.describe(error));
    }
  }

  private void addDirectory(String path, HdfsFileStatus status, Map<String, Object> entry)
      throws IOException {
    if (path.contains("/.snapshot/")) {
      if (!ancestors.add(status.getFileId())) throw new IOException("a directory is inside itself");
      try {
        list(path);
      } finally {
        addUnlisted(path);
        ancestors.remove(status.getFileId());
      }
      return;
    }
    list(path);
    QuotaCounts quota = system.dir.getINode(path).getQuotaCounts();
    entry.put("quota", List.of(quota.getNameSpace(), quota.getStorageSpace()));
    if (status.isSnapshotEnabled()) {
      entry.put("snapshottable", true);
      list(path + "/.snapshot");
    }
  }

  /** Adds the children that Hadoop finds by name, although its listing lacks them. */
  private void addUnlisted(String directory) throws IOException {
    for (char name : NAMES.toCharArray()) {
      String path = directory + "/" + name;
      if (!entries.containsKey(path) && system.dir.getINode(path, DirOp.READ_LINK) != null) {
        add(path, system.getFileInfo(path, false, false, false));
        entries.get(path).put("unlisted", true);
      }
    }
  }

  private void addFile(String path, HdfsFileStatus status, Map<String, Object> entry)
      throws IOException {
    entry.put("length", status.getLen());
    entry.put("atime", status.getAccessTime());
    entry.put("replication", status.getReplication());
    // Unlike the RPC, this method leaves the access time alone.
    LocatedBlocks located = FSDirStatAndListingOp.getBlockLocations(
        system.dir, checker, path, 0, Long.MAX_VALUE, false).blocks;
    if (located.getFileEncryptionInfo() != null) {
      byte[] key = located.getFileEncryptionInfo().getEncryptedDataEncryptionKey();
      entry.put("key", Base64.getEncoder().encodeToString(key));
    }
    if (located.isUnderConstruction()) entry.put("open", true);
    List<Object> blocks = new ArrayList<>();
    for (LocatedBlock each : located.getLocatedBlocks()) {
      Block block = each.getBlock().getLocalBlock();
      BlockInfo stored = system.getStoredBlock(block);
      if (stored == null || block.getNumBytes() == Long.MAX_VALUE) {
        throw new IOException("a block of the file was deleted");
      }
      long bytes = Math.min(block.getNumBytes(), status.getLen() - each.getStartOffset());
      if (bytes > 0 || located.isUnderConstruction()) {
        blocks.add(List.of(block.getBlockId(), stored.getGenerationStamp(), bytes));
      }
    }
    entry.put("blocks", blocks);
  }

  private void addAttributes(String path, Map<String, Object> entry) throws IOException {
    List<String> acl = new ArrayList<>();
    for (AclEntry each : FSDirAclOp.getAclStatus(system.dir, checker, path).getEntries()) {
      acl.add(each.getScope().ordinal() + ":" + each.getType().ordinal() + ":"
          + Objects.toString(each.getName(), "") + ":" + each.getPermission().ordinal());
    }
    if (!acl.isEmpty()) entry.put("acl", acl);
    Map<String, String> xattrs = new TreeMap<>();
    for (XAttr each : FSDirXAttrOp.getXAttrs(system.dir, checker, path, null)) {
      xattrs.put(each.getName(), new String(each.getValue()));
    }
    if (!xattrs.isEmpty()) entry.put("xattrs", xattrs);
  }
}
