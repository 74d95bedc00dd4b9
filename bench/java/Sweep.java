import java.io.IOException;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.hadoop.crypto.CryptoProtocolVersion;
import org.apache.hadoop.fs.CacheFlag;
import org.apache.hadoop.fs.CreateFlag;
import org.apache.hadoop.fs.Options;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.XAttr;
import org.apache.hadoop.fs.XAttrSetFlag;
import org.apache.hadoop.fs.permission.AclEntry;
import org.apache.hadoop.fs.permission.FsAction;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.XAttrHelper;
import org.apache.hadoop.hdfs.protocol.CacheDirectiveInfo;
import org.apache.hadoop.hdfs.protocol.CachePoolInfo;
import org.apache.hadoop.hdfs.protocol.ClientProtocol;
import org.apache.hadoop.hdfs.protocol.DatanodeInfo;
import org.apache.hadoop.hdfs.protocol.ExtendedBlock;
import org.apache.hadoop.hdfs.protocol.HdfsConstants.SafeModeAction;
import org.apache.hadoop.hdfs.protocol.LocatedBlock;
import org.apache.hadoop.io.EnumSetWritable;
import org.apache.hadoop.io.Text;
import org.apache.hadoop.ipc.RemoteException;

/**
 * The operations of one thread in the sweep, by the names in bench/report/sweep_cases.py.
 *
 * <p>They call the client's ClientProtocol directly, so that no cache of the client answers them.
 */
class Sweep {
  private static final String POOL = "sweep";
  private static final String PRIVATE = "/bench/private";
  private static final byte[] START = new byte[0];
  private static final FsPermission MODE = new FsPermission((short) 0770);
  private static final List<AclEntry> GUEST = AclEntry.parseAclSpec("user:guest:r--", true);
  private static final XAttr TAG = XAttrHelper.buildXAttr("user.tag", new byte[16]);

  private final Map<String, ClientLoad.Operation> rows = new HashMap<>();
  private final DistributedFileSystem fs;
  private final ClientProtocol nn;
  private final String client;
  private final String user;
  private final Supplier<Path> shared;
  private final String own;
  private final String home;

  /** The thread reads `shared` files, writes below `own`, and takes snapshots of `home`. */
  Sweep(DistributedFileSystem fs, Supplier<Path> shared, Path own, Path home) throws IOException {
    this.fs = fs;
    this.shared = shared;
    this.own = own.toString();
    this.home = home.toString();
    nn = fs.getClient().getNamenode();
    client = fs.getClient().getClientName();
    user = fs.getFileStatus(home).getOwner();
    fs.create(new Path(own, "lease")); // The client renews its lease while this stream is open.
    addReadsOfPaths();
    addReadsOfTheCluster();
    addChangesOfNames();
    addChangesOfAttributes();
    addWrites();
    addPipelines();
    addSnapshots();
    addCachesAndTokens();
    addRefusals();
  }

  /** Prepares what only the superuser can. */
  static void prepare(DistributedFileSystem admin, Path home, String user) throws IOException {
    if (!admin.exists(new Path(PRIVATE))) {
      admin.mkdirs(new Path(PRIVATE), new FsPermission((short) 0700));
      admin.addCachePool(new CachePoolInfo(POOL).setMode(new FsPermission((short) 0777)));
    }
    admin.mkdirs(home);
    admin.setOwner(home, user, null);
    admin.allowSnapshot(home);
  }

  ClientLoad.Operation operation(String name) {
    if (!rows.containsKey(name)) {
      throw new IllegalArgumentException("the sweep has no operation for " + name);
    }
    return rows.get(name);
  }

  private void addReadsOfPaths() throws IOException {
    String tagged = emptyFile("few/tagged");
    nn.setXAttr(tagged, TAG, EnumSet.of(XAttrSetFlag.CREATE));
    for (int number = 1; number < 16; number++) {
      emptyFile("few/f" + number);
    }
    String few = own + "/few";
    String site = shared.get().getParent().getParent().getParent().toString();
    check("getBlockLocations", () -> nn.getBlockLocations(file(), 0, 1).locatedBlockCount() == 1);
    check("getFileInfo", () -> nn.getFileInfo(file()).isFile());
    check("getFileInfo:root", () -> nn.getFileInfo("/").isDirectory());
    check("getFileInfo:missing", () -> nn.getFileInfo(file() + "x") == null);
    check("getFileLinkInfo", () -> nn.getFileLinkInfo(file()).isFile());
    check("getLocatedFileInfo", () -> nn.getLocatedFileInfo(file(), true).isFile());
    check("getListing", () -> listed(few) == 16);
    check("getListing:file", () -> listed(file()) == 1);
    check("getListing:missing", () -> nn.getListing(file() + "x", START, false) == null);
    check(
        "getBatchedListing",
        () -> nn.getBatchedListing(new String[] {few, file()}, START, false).getListings().length
            == 2);
    check("getContentSummary", () -> nn.getContentSummary(few).getFileCount() == 16);
    check("getContentSummary:file", () -> nn.getContentSummary(file()).getFileCount() == 1);
    check("getQuotaUsage", () -> nn.getQuotaUsage(site).getQuota() > 0);
    check("getPreferredBlockSize", () -> nn.getPreferredBlockSize(file()) > 0);
    check("isFileClosed", () -> nn.isFileClosed(file()));
    rows.put("checkAccess", n -> nn.checkAccess(file(), FsAction.READ));
    check("getAclStatus", () -> !nn.getAclStatus(directory()).getEntries().isEmpty());
    check("getXAttrs", () -> nn.getXAttrs(tagged, List.of(TAG)).size() == 1);
    check("listXAttrs", () -> nn.listXAttrs(tagged).size() == 1);
    check("getStoragePolicy", () -> nn.getStoragePolicy(file()).getName().equals("HOT"));
    check("getErasureCodingPolicy", () -> nn.getErasureCodingPolicy(directory()) == null);
    check("getEZForPath", () -> nn.getEZForPath(directory()) == null);
    check("getEnclosingRoot", () -> nn.getEnclosingRoot(file()).isRoot());
    inTurn(
        "checkAccess+getAclStatus+getEZForPath:directory",
        n -> nn.checkAccess(directory(), FsAction.READ),
        rows.get("getAclStatus"),
        rows.get("getEZForPath"));
  }

  private void addReadsOfTheCluster() {
    check("getStoragePolicies", () -> nn.getStoragePolicies().length > 0);
    check("getServerDefaults", () -> nn.getServerDefaults().getBlockSize() > 0);
    check("getDataEncryptionKey", () -> nn.getDataEncryptionKey() == null);
    rows.put("msync", n -> nn.msync());
    check("getErasureCodingPolicies", () -> nn.getErasureCodingPolicies().length > 0);
    check("getErasureCodingCodecs", () -> nn.getErasureCodingCodecs().containsKey("rs"));
    check("getFsStats", () -> nn.getStats()[0] > 0);
    check("getFsReplicatedBlockStats", () -> nn.getReplicatedBlockStats().getCorruptBlocks() == 0);
    check("getFsECBlockGroupStats", () -> nn.getECBlockGroupStats().getCorruptBlockGroups() == 0);
    check("getHAServiceState", () -> nn.getHAServiceState().toString().equals("active"));
    check("setSafeMode", () -> !nn.setSafeMode(SafeModeAction.SAFEMODE_GET, true));
  }

  private void addChangesOfNames() throws IOException {
    String[] moved = {emptyFile("moved"), own + "/moved2"};
    int[] moves = {0};
    check("rename", () -> nn.rename(moved[moves[0] % 2], moved[++moves[0] % 2]));
    rows.put(
        "rename2",
        n -> nn.rename2(moved[moves[0] % 2], moved[++moves[0] % 2], Options.Rename.NONE));
    check("rename:missing", () -> !nn.rename(own + "/none", own + "/other"));
    String replaced = emptyFile("replaced");
    rows.put(
        "create+complete+rename2:overwrite",
        n -> nn.rename2(emptyFile("draft"), replaced, Options.Rename.OVERWRITE));
    check("mkdirs+delete", () -> nn.mkdirs(own + "/d", MODE, true) && nn.delete(own + "/d", true));
    check("mkdirs:exists", () -> nn.mkdirs(directory(), MODE, true));
    check("delete:missing", () -> !nn.delete(own + "/none", true));
  }

  /** Each call changes a value, because a NameNode may skip the edit otherwise. */
  private void addChangesOfAttributes() throws IOException {
    String file = emptyFile("changed/file");
    String directory = own + "/changed";
    String[] groups = {user, nn.getAclStatus(own).getEntries().get(1).getName()};
    String base = "user::rwx,group::r-x,other::---,user:guest:r--";
    List<AclEntry> whole = AclEntry.parseAclSpec(base, true);
    List<AclEntry> inherited = AclEntry.parseAclSpec("default:user:guest:r--", true);
    rows.put("setPermission", n -> nn.setPermission(file, new FsPermission(0660 + (int) n % 2)));
    rows.put("setOwner", n -> nn.setOwner(file, null, groups[(int) n % 2]));
    rows.put("setTimes", n -> nn.setTimes(file, n, -1));
    rows.put("setReplication", n -> nn.setReplication(file, (short) (2 + n % 2)));
    inTurn(
        "setStoragePolicy+unsetStoragePolicy",
        n -> nn.setStoragePolicy(directory, "WARM"),
        n -> nn.unsetStoragePolicy(directory));
    inTurn(
        "setErasureCodingPolicy+unsetErasureCodingPolicy",
        n -> nn.setErasureCodingPolicy(directory, "RS-6-3-1024k"),
        n -> nn.unsetErasureCodingPolicy(directory));
    inTurn(
        "modifyAclEntries+removeAclEntries",
        n -> nn.modifyAclEntries(file, GUEST),
        n -> nn.removeAclEntries(file, GUEST));
    inTurn(
        "modifyAclEntries+removeDefaultAcl",
        n -> nn.modifyAclEntries(directory, inherited),
        n -> nn.removeDefaultAcl(directory));
    inTurn("setAcl+removeAcl", n -> nn.setAcl(file, whole), n -> nn.removeAcl(file));
    inTurn(
        "setXAttr+removeXAttr",
        n -> nn.setXAttr(file, TAG, EnumSet.of(XAttrSetFlag.CREATE)),
        n -> nn.removeXAttr(file, TAG));
  }

  private void addWrites() throws IOException {
    String appended = emptyFile("appended");
    String joined = smallFile("joined");
    var append = new EnumSetWritable<>(EnumSet.of(CreateFlag.APPEND));
    rows.put("create+complete", n -> emptyFile("created/f" + n));
    check(
        "append+complete",
        () -> complete(appended, nn.append(appended, client, append).getFileStatus().getFileId()));
    check("truncate", () -> nn.truncate(smallFile("truncated"), 0, client));
    rows.put("concat", n -> nn.concat(joined, new String[] {smallFile("part")}));
    rows.put("renewLease", n -> nn.renewLease(client, null));
    check("recoverLease", () -> nn.recoverLease(appended, client));
  }

  private void addPipelines() throws IOException {
    String growing = own + "/growing";
    long growingId = create(growing);
    LocatedBlock[] abandoned = {addBlock(growing, growingId)};
    nn.abandonBlock(abandoned[0].getBlock(), growingId, growing, client);
    rows.put(
        "addBlock+abandonBlock",
        n -> nn.abandonBlock(addBlock(growing, growingId).getBlock(), growingId, growing, client));
    rows.put("reportBadBlocks", n -> nn.reportBadBlocks(abandoned));

    String open = own + "/open";
    long id = create(open);
    LocatedBlock last = addBlock(open, id);
    ExtendedBlock block = last.getBlock();
    DatanodeInfo[] two = Arrays.copyOf(last.getLocations(), 2);
    String[] storages = Arrays.copyOf(last.getStorageIDs(), 2);
    rows.put("fsync", n -> nn.fsync(open, id, client, -1));
    check(
        "getAdditionalDatanode",
        () -> nn.getAdditionalDatanode(open, id, block, two, storages, two, 1, client)
            .getLocations().length == 3);
    rows.put(
        "updateBlockForPipeline+updatePipeline",
        n -> {
          ExtendedBlock next = nn.updateBlockForPipeline(block, client).getBlock();
          nn.updatePipeline(client, block, next, last.getLocations(), last.getStorageIDs());
          block.setGenerationStamp(next.getGenerationStamp());
        });
  }

  private void addSnapshots() throws IOException {
    nn.createSnapshot(home, "before");
    for (int number = 0; number < 4; number++) {
      nn.mkdirs(home + "/d" + number, MODE, false);
    }
    inTurn(
        "createSnapshot+renameSnapshot+deleteSnapshot",
        n -> nn.createSnapshot(home, "new"),
        n -> nn.renameSnapshot(home, "new", "old"),
        n -> nn.deleteSnapshot(home, "old"));
    check("getSnapshottableDirListing", () -> nn.getSnapshottableDirListing().length > 0);
    check("getSnapshotListing", () -> nn.getSnapshotListing(home).length == 1);
    check(
        "getSnapshotDiffReport",
        () -> nn.getSnapshotDiffReport(home, "before", "").getDiffList().size() == 5);
    check(
        "getSnapshotDiffReportListing",
        () -> nn.getSnapshotDiffReportListing(home, "before", "", START, -1).getCreateList().size()
            == 4);
  }

  private void addCachesAndTokens() throws IOException {
    var flags = EnumSet.noneOf(CacheFlag.class);
    var directive =
        new CacheDirectiveInfo.Builder().setPath(new Path(emptyFile("hot"))).setPool(POOL).build();
    rows.put(
        "addCacheDirective+modifyCacheDirective+removeCacheDirective",
        n -> {
          long id = nn.addCacheDirective(directive, flags);
          var change = new CacheDirectiveInfo.Builder().setId(id).setReplication((short) 2);
          nn.modifyCacheDirective(change.build(), flags);
          nn.removeCacheDirective(id);
        });
    check("listCachePools", () -> nn.listCachePools("").size() == 1);
    check("listCacheDirectives", () -> nn.listCacheDirectives(0, directive).size() == 0);
    rows.put(
        "getDelegationToken+renewDelegationToken+cancelDelegationToken",
        n -> {
          var token = nn.getDelegationToken(new Text(user));
          nn.renewDelegationToken(token);
          nn.cancelDelegationToken(token);
        });
  }

  private void addRefusals() {
    String denied = "AccessControlException";
    String missing = "FileNotFoundException";
    refused("getFileInfo:denied", denied, n -> nn.getFileInfo(PRIVATE + "/f"));
    refused("checkAccess:denied", denied, n -> nn.checkAccess(PRIVATE, FsAction.READ));
    refused("create:denied", denied, n -> create(PRIVATE + "/f"));
    refused("setPermission:denied", denied, n -> nn.setPermission(file(), MODE));
    refused("setQuota", denied, n -> nn.setQuota(own, 1000, Long.MAX_VALUE, null));
    refused("getBlockLocations:missing", missing, n -> nn.getBlockLocations(file() + "x", 0, 1));
    refused("getAclStatus:missing", missing, n -> nn.getAclStatus(file() + "x"));
    refused("create:exists", "FileAlreadyExistsException", n -> create(own + "/hot"));
    refused("delete:nonempty", "PathIsNotEmptyDirectoryException", n -> nn.delete(own, false));
    refused("getXAttrs:missing", "Exception", n -> nn.getXAttrs(file(), List.of(TAG)));
    refused("getLinkTarget", "IOException", n -> nn.getLinkTarget(file()));
    String unsupported = "UnsupportedOperationException";
    refused("createSymlink", unsupported, n -> nn.createSymlink("/", own + "/l", MODE, false));
    refused("satisfyStoragePolicy", "Exception", n -> nn.satisfyStoragePolicy(own));
  }

  private interface Condition {
    boolean holds() throws IOException;
  }

  private void check(String name, Condition condition) {
    rows.put(name, n -> ClientLoad.require(condition.holds(), name));
  }

  private void inTurn(String name, ClientLoad.Operation... steps) {
    rows.put(
        name,
        n -> {
          for (ClientLoad.Operation step : steps) {
            step.run(n);
          }
        });
  }

  private void refused(String name, String exception, ClientLoad.Operation call) {
    rows.put(
        name,
        n -> {
          try {
            call.run(n);
          } catch (RemoteException refusal) {
            if (refusal.getClassName().endsWith(exception)) {
              return;
            }
            throw refusal;
          }
          throw new IOException(name + " was not refused");
        });
  }

  private String file() {
    return shared.get().toString();
  }

  private String directory() {
    return shared.get().getParent().toString();
  }

  private int listed(String path) throws IOException {
    return nn.getListing(path, START, false).getPartialListing().length;
  }

  private long create(String path) throws IOException {
    var flags = new EnumSetWritable<>(EnumSet.of(CreateFlag.CREATE));
    var versions = CryptoProtocolVersion.supported();
    return nn.create(path, MODE, client, flags, true, (short) 3, 1 << 20, versions, null, null)
        .getFileId();
  }

  private boolean complete(String path, long id) throws IOException {
    return nn.complete(path, client, null, id);
  }

  private LocatedBlock addBlock(String path, long id) throws IOException {
    return nn.addBlock(path, client, null, null, id, null, null);
  }

  private String emptyFile(String name) throws IOException {
    String path = own + "/" + name;
    ClientLoad.require(complete(path, create(path)), "complete");
    return path;
  }

  private String smallFile(String name) throws IOException {
    return ClientLoad.writeSmall(fs, new Path(own, name)).toString();
  }
}
