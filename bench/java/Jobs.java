import java.io.IOException;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.hadoop.fs.ContentSummary;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.Options;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.XAttrSetFlag;
import org.apache.hadoop.fs.permission.AclEntry;
import org.apache.hadoop.fs.permission.FsAction;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DistributedFileSystem;

/**
 * The everyday jobs of one thread, by the names of JOB_ROWS in bench/report/rows.py.
 *
 * <p>Each job imitates the kinds of calls that an application makes. None is a recording.
 */
class Jobs {
  private static final int KEPT = 8;
  private static final int FLUSHES = 20;
  private static final byte[] RECORD = new byte[512];
  private static final FsPermission PRIVATE = new FsPermission((short) 0660);
  private static final List<AclEntry> GUEST = AclEntry.parseAclSpec("user:guest:r-x", true);

  private final DistributedFileSystem fs;
  private final Supplier<Path> shared;
  private final Path own;
  private long done;

  /** The thread reads `shared` files, and writes below `own`. */
  Jobs(DistributedFileSystem fs, Supplier<Path> shared, Path own) throws IOException {
    this.fs = fs;
    this.shared = shared;
    this.own = own;
    ClientLoad.require(fs.mkdirs(own), "mkdirs");
  }

  ClientLoad.Operation operation(String name) {
    return switch (name) {
      case "metastore" -> n -> addAndDropPartition();
      case "checkpoint" -> n -> writeCheckpoint();
      case "copy" -> n -> copyWithAttributes();
      case "wal" -> n -> rollLog();
      case "logs" -> n -> aggregateLogs();
      case "planning" -> n -> planQuery();
      case "table" -> n -> commitToTable();
      default -> throw new IllegalArgumentException("there is no job " + name);
    };
  }

  /** A metastore checks rights, adds a partition with its table's ACL, and drops it again. */
  private void addAndDropPartition() throws IOException {
    Path partition = new Path(own, "day=" + done++);
    fs.access(own, FsAction.WRITE);
    ClientLoad.requireAbsent(fs, partition);
    ClientLoad.require(fs.mkdirs(partition), "mkdirs");
    fs.modifyAclEntries(partition, fs.getAclStatus(own).getEntries());
    ClientLoad.expect(0, fs.listStatus(partition).length);
    ContentSummary summary = fs.getContentSummary(partition);
    ClientLoad.expect(1, summary.getDirectoryCount());
    ClientLoad.require(fs.getEZForPath(partition) == null, "getEZForPath");
    fs.access(partition, FsAction.WRITE);
    ClientLoad.require(fs.delete(partition, true), "delete");
  }

  /** A stream publishes its offsets through a hidden file, and removes an old checkpoint. */
  @SuppressWarnings("deprecation")
  private void writeCheckpoint() throws IOException {
    long batch = done++;
    Path offsets = new Path(own, "" + batch);
    ClientLoad.requireAbsent(fs, offsets);
    Path hidden = ClientLoad.writeSmall(fs, new Path(own, "." + batch + ".tmp"));
    fs.rename(hidden, offsets, Options.Rename.NONE);
    ClientLoad.expect(Math.min(batch, KEPT) + 1, fs.listStatus(own).length);
    if (batch >= KEPT) {
      ClientLoad.require(fs.delete(new Path(own, "" + (batch - KEPT)), true), "delete");
    }
  }

  /** A copy keeps the mode, the times, the ACL and the extended attributes of its source. */
  private void copyWithAttributes() throws IOException {
    FileStatus source = fs.getFileStatus(shared.get());
    List<AclEntry> acl = fs.getAclStatus(source.getPath()).getEntries();
    Map<String, byte[]> attributes = fs.getXAttrs(source.getPath());
    ClientLoad.readSmall(fs, source.getPath());
    Path copy = ClientLoad.writeSmall(fs, new Path(own, ".copying"));
    fs.setPermission(copy, source.getPermission());
    fs.modifyAclEntries(copy, acl);
    fs.setXAttr(copy, "user.copied", new byte[attributes.size()], EnumSet.of(XAttrSetFlag.CREATE));
    fs.setTimes(copy, source.getModificationTime(), source.getAccessTime());
    ClientLoad.require(fs.rename(copy, new Path(own, "copy" + done++)), "rename");
  }

  /** A database flushes records to its log, archives that log, and deletes it. */
  private void rollLog() throws IOException {
    Path log = new Path(own, "wal");
    Path archived = new Path(own, "wal.old");
    try (FSDataOutputStream out = fs.createFile(log).build()) {
      for (int record = 0; record < FLUSHES; record++) {
        out.write(RECORD);
        out.hflush();
      }
    }
    ClientLoad.require(fs.isFileClosed(log), "isFileClosed");
    fs.setTimes(log, done++, -1);
    ClientLoad.require(fs.rename(log, archived), "rename");
    ClientLoad.expect(FLUSHES * RECORD.length, fs.getFileStatus(archived).getLen());
    ClientLoad.require(fs.delete(archived, false), "delete");
  }

  /** A node makes a directory for an application's logs, writes one, and appends to it later. */
  private void aggregateLogs() throws IOException {
    Path application = new Path(own, "application" + done++);
    ClientLoad.requireAbsent(fs, application);
    ClientLoad.require(fs.mkdirs(application), "mkdirs");
    fs.modifyAclEntries(application, GUEST);
    Path log = ClientLoad.writeSmall(fs, new Path(application, "node"));
    fs.setPermission(log, PRIVATE);
    try (FSDataOutputStream out = fs.append(log)) {
      out.write(RECORD);
    }
    ClientLoad.require(fs.getFileStatus(log).getLen() > RECORD.length, "append");
  }

  /** A query expands a pattern, checks its rights, finds the blocks, and reads one footer. */
  private void planQuery() throws IOException {
    Path file = shared.get();
    Path partition = file.getParent();
    fs.access(partition, FsAction.READ_EXECUTE);
    ClientLoad.require(fs.getEZForPath(partition) == null, "getEZForPath");
    ClientLoad.require(fs.getErasureCodingPolicy(partition) == null, "getErasureCodingPolicy");
    FileStatus[] parts = fs.globStatus(new Path(partition, "f*7"));
    ClientLoad.require(parts.length > 0, "globStatus");
    for (FileStatus part : parts) {
      ClientLoad.expect(1, fs.getFileBlockLocations(part, 0, part.getLen()).length);
    }
    ClientLoad.readSmall(fs, file);
  }

  /** A table format reads its hint, writes new metadata, renames it, and replaces the hint. */
  private void commitToTable() throws IOException {
    Path hint = new Path(own, "version-hint");
    Path version = new Path(own, "v" + done + ".json");
    if (done++ > 0) {
      ClientLoad.readSmall(fs, hint);
    }
    Path draft = ClientLoad.writeSmall(fs, new Path(own, "draft.json"));
    ClientLoad.requireAbsent(fs, version);
    ClientLoad.require(fs.rename(draft, version), "rename");
    ClientLoad.writeSmall(fs, hint);
  }
}
