import java.io.*;
import java.net.*;
import java.nio.charset.StandardCharsets;
import java.security.PrivilegedExceptionAction;
import java.util.*;
import org.apache.hadoop.conf.*;
import org.apache.hadoop.fs.*;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Options.Rename;
import org.apache.hadoop.fs.permission.*;
import org.apache.hadoop.hdfs.*;
import org.apache.hadoop.hdfs.protocol.*;
import org.apache.hadoop.hdfs.protocol.HdfsConstants.*;
import org.apache.hadoop.hdfs.tools.DFSAdmin;
import org.apache.hadoop.io.erasurecode.ECSchema;
import org.apache.hadoop.ipc.CallerContext;
import org.apache.hadoop.security.UserGroupInformation;

/** Makes calls that succeed, are denied or fail, for a comparison of the audit logs. */
public class AuditedCalls {
  interface Step {
    void run() throws Exception;
  }

  private static final Configuration conf = new Configuration();
  private static final FsPermission MODE = new FsPermission((short) 0755);
  private static String web;

  public static void main(String[] arguments) throws Exception {
    web = arguments[0];
    conf.setBoolean("fs.hdfs.impl.disable.cache", true);
    conf.setBoolean("fs.webhdfs.impl.disable.cache", true);
    UserGroupInformation admin = UserGroupInformation.createRemoteUser("admin");
    UserGroupInformation bob = UserGroupInformation.createRemoteUser("bob");
    as(admin, () -> dfs().mkdirs(p("")));
    as(admin, () -> dfs().setPermission(p(""), new FsPermission((short) 0700)));
    for (UserGroupInformation user : List.of(admin, bob)) {
      as(user, AuditedCalls::files);
      as(user, AuditedCalls::snapshots);
      as(user, AuditedCalls::administration);
      as(user, AuditedCalls::overHttp);
      fsck(user.getUserName(), "path=/audit/dir");
      fsck(user.getUserName(), "path=/audit/missing");
      fsck(user.getUserName(), "blockId=blk_1+blk_2");
    }
    as(admin, AuditedCalls::texts);
    as(UserGroupInformation.createProxyUser("bob", admin), () -> dfs().exists(new Path("/")));
    as(UserGroupInformation.createRemoteUser("m\u00fcller"), () -> dfs().exists(new Path("/")));
    as(admin, () -> dfs().delete(p("end"), false));
    System.exit(0);
  }

  private static void files() throws Exception {
    DistributedFileSystem fs = dfs();
    ClientProtocol namenode = fs.getClient().getNamenode();
    Path file = p("dir/file"), dir = p("dir");
    List<AclEntry> acl = AclEntry.parseAclSpec("user:bob:rw-", true);
    attempt(
        () -> fs.mkdirs(dir),
        () -> fs.mkdirs(dir, new FsPermission((short) 0700)),
        () -> fs.mkdirs(p("a/b/c"), new FsPermission((short) 01750)),
        () -> write(fs, file),
        () -> write(fs, p("dir/second")),
        () -> fs.create(file, false),
        () -> fs.append(file).close(),
        () -> fs.open(file).close(),
        () -> fs.open(p("missing")),
        () -> fs.getFileStatus(file),
        () -> fs.getFileStatus(p("missing")),
        () -> fs.getFileStatus(p("dir/file/below")),
        () -> namenode.getFileLinkInfo("/audit/dir"),
        () -> namenode.getLocatedFileInfo("/audit/dir/file", true),
        () -> namenode.getLocatedFileInfo("/audit/dir/file", false),
        () -> fs.listStatus(dir),
        () -> fs.listStatus(p("missing")),
        () -> namenode.getBatchedListing(
            new String[] {"/audit/dir", "/audit/missing", "/audit/a"}, new byte[0], false),
        () -> fs.getContentSummary(dir),
        () -> fs.getQuotaUsage(dir),
        () -> fs.access(file, FsAction.READ),
        () -> fs.isFileClosed(file),
        () -> fs.recoverLease(file),
        () -> fs.setReplication(file, (short) 1),
        () -> fs.setReplication(dir, (short) 1),
        () -> fs.setPermission(file, new FsPermission((short) 0640)),
        () -> fs.setOwner(file, "alice", "staff"),
        () -> fs.setTimes(file, 1, 2),
        () -> fs.setStoragePolicy(dir, "HOT"),
        () -> fs.getStoragePolicy(dir),
        () -> fs.unsetStoragePolicy(dir),
        () -> fs.modifyAclEntries(file, acl),
        () -> fs.getAclStatus(file),
        () -> fs.removeAclEntries(file, AclEntry.parseAclSpec("user:bob", false)),
        () -> fs.setAcl(file, AclEntry.parseAclSpec("user::rw-,group::r--,other::---", true)),
        () -> fs.removeDefaultAcl(dir),
        () -> fs.removeAcl(file),
        () -> fs.setXAttr(file, "user.a", new byte[1]),
        () -> fs.getXAttrs(file),
        () -> fs.listXAttrs(file),
        () -> fs.removeXAttr(file, "user.a"),
        () -> fs.getEZForPath(file),
        () -> fs.getErasureCodingPolicy(file),
        () -> fs.concat(file, new Path[] {p("dir/second")}),
        () -> fs.truncate(file, 0),
        () -> fs.setQuota(dir, 100, HdfsConstants.QUOTA_DONT_SET),
        () -> fs.setQuota(dir, HdfsConstants.QUOTA_DONT_SET, 1L << 40),
        () -> fs.setQuota(dir, HdfsConstants.QUOTA_RESET, HdfsConstants.QUOTA_DONT_SET),
        () -> fs.setQuota(dir, HdfsConstants.QUOTA_DONT_SET, HdfsConstants.QUOTA_RESET),
        () -> fs.setQuotaByStorageType(dir, StorageType.SSD, 1L << 40),
        () -> fs.rename(file, p("a")),
        () -> fs.rename(p("missing"), p("other")),
        () -> fs.rename(p("a/file"), p("a/moved"), Rename.NONE),
        () -> fs.rename(p("a/moved"), file, Rename.OVERWRITE, Rename.TO_TRASH),
        () -> fs.delete(file, false),
        () -> fs.delete(p("a"), false),
        () -> fs.delete(p("a"), true),
        () -> fs.delete(p("missing"), true));
  }

  private static void snapshots() throws Exception {
    DistributedFileSystem fs = dfs();
    Path dir = p("dir");
    attempt(
        () -> fs.allowSnapshot(dir),
        () -> fs.createSnapshot(dir, "one"),
        () -> fs.renameSnapshot(dir, "one", "two"),
        () -> fs.getSnapshottableDirListing(),
        () -> fs.getSnapshotListing(dir),
        () -> fs.getSnapshotDiffReport(dir, "two", ""),
        () -> fs.getClient().getNamenode().getSnapshotDiffReport("/audit/dir", "", "two"),
        () -> fs.mkdirs(p("dir/.snapshot/two/new")),
        () -> fs.deleteSnapshot(dir, "two"),
        () -> fs.disallowSnapshot(dir));
  }

  private static void administration() throws Exception {
    DistributedFileSystem fs = dfs();
    ClientProtocol namenode = fs.getClient().getNamenode();
    CacheDirectiveInfo.Builder directive = new CacheDirectiveInfo.Builder().setPool("pool");
    attempt(
        () -> fs.addCachePool(new CachePoolInfo("pool").setMode(new FsPermission((short) 0700))),
        () -> fs.modifyCachePool(new CachePoolInfo("pool").setLimit(1000L)),
        () -> fs.listCachePools().hasNext(),
        () -> fs.addCacheDirective(directive.setPath(p("dir")).build()),
        () -> fs.modifyCacheDirective(
            new CacheDirectiveInfo.Builder().setId(1L).setReplication((short) 2)
                .setExpiration(CacheDirectiveInfo.Expiration.newRelative(3_600_000)).build()),
        () -> fs.listCacheDirectives(directive.build()).hasNext(),
        () -> fs.removeCacheDirective(1),
        () -> fs.removeCachePool("gone"),
        () -> fs.addCachePool(new CachePoolInfo("other")),
        () -> fs.removeCachePool("other"),
        () -> fs.getAllErasureCodingPolicies(),
        () -> fs.getAllErasureCodingCodecs(),
        () -> fs.enableErasureCodingPolicy("XOR-2-1-1024k"),
        () -> fs.enableErasureCodingPolicy("XOR-2-1-1024k"),
        () -> {
          // Only the administrator reaches the second call, whose denial Hadoop does not log.
          fs.setErasureCodingPolicy(p("dir"), "XOR-2-1-1024k");
          fs.unsetErasureCodingPolicy(p("dir"));
        },
        () -> fs.disableErasureCodingPolicy("XOR-2-1-1024k"),
        () -> fs.addErasureCodingPolicies(new ErasureCodingPolicy[] {
            new ErasureCodingPolicy(new ECSchema("rs", 2, 1), 1024),
            new ErasureCodingPolicy(new ECSchema("none", 2, 1), 1024),
            new ErasureCodingPolicy(new ECSchema("rs", 6, 3), 1 << 20)}),
        () -> fs.removeErasureCodingPolicy("RS-2-1-1k"),
        () -> fs.getECTopologyResultForPolicies(),
        () -> fs.listEncryptionZones().hasNext(),
        () -> namenode.listReencryptionStatus(0),
        () -> fs.listOpenFiles().hasNext(),
        () -> fs.listCorruptFileBlocks(p("dir")),
        () -> fs.getStatus(),
        () -> fs.getDataNodeStats(),
        () -> fs.getSlowDatanodeStats(),
        () -> namenode.getDatanodeStorageReport(DatanodeReportType.LIVE),
        () -> namenode.getCurrentEditLogTxid(),
        () -> fs.setSafeMode(HdfsConstants.SafeModeAction.SAFEMODE_ENTER),
        () -> fs.setSafeMode(HdfsConstants.SafeModeAction.SAFEMODE_GET),
        () -> fs.saveNamespace(),
        () -> fs.setSafeMode(HdfsConstants.SafeModeAction.SAFEMODE_LEAVE),
        () -> fs.setSafeMode(HdfsConstants.SafeModeAction.SAFEMODE_FORCE_EXIT),
        () -> fs.rollEdits(),
        () -> fs.restoreFailedStorage("check"),
        () -> fs.restoreFailedStorage("true"),
        () -> fs.restoreFailedStorage("false"),
        () -> fs.refreshNodes(),
        () -> fs.finalizeUpgrade(),
        () -> fs.rollingUpgrade(RollingUpgradeAction.QUERY),
        () -> fs.setBalancerBandwidth(1 << 20),
        () -> new DFSAdmin(conf).run(new String[] {"-refreshUserToGroupsMappings"}),
        () -> new DFSAdmin(conf).run(new String[] {"-refreshSuperUserGroupsConfiguration"}),
        () -> new DFSAdmin(conf).run(new String[] {"-refreshCallQueue"}));
  }

  private static void overHttp() throws Exception {
    FileSystem fs = FileSystem.get(URI.create("webhdfs://" + web), conf);
    Path dir = p("web"), file = p("web/file");
    attempt(
        () -> fs.mkdirs(dir, MODE),
        () -> write(fs, file),
        () -> {
          try (InputStream in = fs.open(file)) {
            in.read();
          }
        },
        () -> fs.getFileStatus(file),
        () -> fs.listStatus(dir),
        () -> fs.listStatus(file),
        () -> fs.listStatus(p("missing")),
        () -> fs.listStatusIterator(dir).hasNext(),
        () -> fs.getContentSummary(dir),
        () -> fs.getFileBlockLocations(file, 0, 1),
        () -> fs.setPermission(file, MODE),
        () -> fs.rename(file, p("web/other")),
        () -> fs.delete(dir, true));
  }

  private static void texts() throws Exception {
    DistributedFileSystem fs = dfs();
    Path odd = p("tab\t line\n quote\" slash\\ \u00e4 \ud83d\ude00 \u001b \u007f");
    attempt(() -> fs.mkdirs(odd), () -> fs.setTimes(odd, 1, 1));
    String[][] contexts = {
      {"job_1", ""},
      {"job_2", "signed\t\u00e4"},
      {"job_3", "s".repeat(41)},
      {"line\nbreak\t\u00e4", ""},
      {"\u00e4".repeat(30), "cut"},
      {"clientPort:1,realUser:router", ""},
    };
    for (String[] context : contexts) {
      byte[] signature = context[1].getBytes(StandardCharsets.UTF_8);
      CallerContext.setCurrent(
          new CallerContext.Builder(context[0]).setSignature(signature).build());
      attempt(() -> fs.exists(p("dir")), () -> fs.getAclStatus(p("dir")));
    }
    CallerContext.setCurrent(null);
  }

  private static void fsck(String user, String query) throws IOException {
    URL url = new URL("http://" + web + "/fsck?ugi=" + user + "&" + query);
    attempt(() -> url.openStream().readAllBytes());
  }

  private static void attempt(Step... steps) {
    for (Step step : steps) {
      try {
        step.run();
      } catch (Exception expected) {
        // The audit log shows the outcome.
      }
    }
  }

  private static void as(UserGroupInformation user, Step step) throws Exception {
    user.doAs((PrivilegedExceptionAction<Void>) () -> {
      step.run();
      return null;
    });
  }

  private static void write(FileSystem fs, Path path) throws IOException {
    try (OutputStream out = fs.create(path)) {
      out.write(1);
    }
  }

  private static DistributedFileSystem dfs() throws IOException {
    return (DistributedFileSystem) FileSystem.get(conf);
  }

  private static Path p(String name) {
    return new Path("/audit/" + name);
  }
}
