package org.apache.hadoop.hdfs.server.namenode;

import static java.lang.Long.parseLong;

import java.io.*;
import java.util.*;
import org.apache.hadoop.crypto.CryptoProtocolVersion;
import org.apache.hadoop.fs.*;
import org.apache.hadoop.fs.permission.*;
import org.apache.hadoop.hdfs.XAttrHelper;
import org.apache.hadoop.hdfs.protocol.*;
import org.apache.hadoop.hdfs.server.protocol.BlockRecoveryCommand.RecoveringBlock;
import org.apache.hadoop.ipc.*;

/** Makes the calls of clients for the steps of tests/interop/histories/steps.py. */
class HistorySteps {
  private static final long BLOCK_BYTES = 1 << 20;
  private static final String MACHINE = "127.0.0.1";
  private static final String STRIPING = HistoryDataNodes.STRIPING.getName();

  private final FSNamesystem system;
  private final HistoryDataNodes dataNodes;
  private final Map<String, Writer> writers = new HashMap<>();
  private final Map<String, List<RecoveringBlock>> recoveries = new HashMap<>();
  private final byte[] clientId = ClientId.getClientId();
  private int callId;

  HistorySteps(FSNamesystem system) throws IOException {
    this.system = system;
    dataNodes = new HistoryDataNodes(system);
    system.enableErasureCodingPolicy(STRIPING, false);
  }

  /** Returns false or throws if Hadoop refuses the step. */
  boolean run(String[] words) throws IOException {
    for (int at = 1; at < words.length; at++) words[at] = withInodeId(words[at]);
    beginCall();
    String path = words[1], second = words.length > 2 ? words[2] : null;
    switch (words[0]) {
      case "mkdirs": return system.mkdirs(path, permission(0755), true);
      case "symlink": system.createSymlink("/target", path, permission(0755), false, true); break;
      case "delete": return system.delete(path, true, true);
      case "renameOld": return system.renameTo(path, second, true);
      case "rename": system.renameTo(path, second, true, Options.Rename.NONE); break;
      case "renameOver": system.renameTo(path, second, true, Options.Rename.OVERWRITE); break;
      case "concat": system.concat(path, Arrays.copyOfRange(words, 2, words.length), true); break;
      case "chmod": system.setPermission(path, new FsPermission(second)); break;
      case "chown": system.setOwner(path, second, words[3]); break;
      case "setTimes": system.setTimes(path, parseLong(second), parseLong(words[3])); break;
      case "setReplication": return system.setReplication(path, Short.parseShort(second));
      case "setQuota": system.setQuota(path, parseLong(second), parseLong(words[3]), null); break;
      case "setPolicy": system.setStoragePolicy(path, second); break;
      case "modifyAcl": system.modifyAclEntries(path, AclEntry.parseAclSpec(second, true)); break;
      case "removeAcl": system.removeAcl(path); break;
      case "setXAttr":
        XAttr xattr = XAttrHelper.buildXAttr(second, words[3].getBytes());
        system.setXAttr(path, xattr, EnumSet.allOf(XAttrSetFlag.class), true);
        break;
      case "removeXAttr": system.removeXAttr(path, XAttrHelper.buildXAttr(second), true); break;
      case "createZone": system.createEncryptionZone(path, "key", true); break;
      case "stripe": system.setErasureCodingPolicy(path, STRIPING, true); break;
      case "unstripe": system.unsetErasureCodingPolicy(path, true); break;
      case "allowSnapshot": system.allowSnapshot(path); break;
      case "disallowSnapshot": system.disallowSnapshot(path); break;
      case "createSnapshot": system.createSnapshot(path, second, true); break;
      case "deleteSnapshot": system.deleteSnapshot(path, second, true); break;
      case "renameSnapshot": system.renameSnapshot(path, second, words[3], true); break;
      default: return runOnData(words[0], path, second, words.length > 3 ? words[3] : null);
    }
    return true;
  }

  /** A step that names a `later` writer or recovery leaves it unfinished under that name. */
  private boolean runOnData(String verb, String first, String bytes, String later)
      throws IOException {
    switch (verb) {
      case "create": case "append": case "appendBlock":
        Writer writer = new Writer(verb, first);
        writer.write(parseLong(bytes));
        if (later == null) return writer.close();
        writers.put(later, writer);
        break;
      case "write": named(writers, first).write(parseLong(bytes)); break;
      case "sync": named(writers, first).sync(); break;
      case "close": return named(writers, first).close();
      case "truncate":
        system.truncate(first, parseLong(bytes), "truncator", MACHINE, System.currentTimeMillis());
        if (later == null) recover(dataNodes.heartbeat());
        else recoveries.put(later, dataNodes.heartbeat());
        break;
      case "recoverLease":
        system.recoverLease("/.reserved/.inodes/" + named(writers, first).id, "other", MACHINE);
        recover(dataNodes.heartbeat());
        break;
      case "finishTruncate": recover(named(recoveries, first)); break;
      default: throw new Error("unknown step " + verb);
    }
    return true;
  }

  private void recover(List<RecoveringBlock> tasks) throws IOException {
    for (RecoveringBlock task : tasks) dataNodes.recover(task);
  }

  private static <T> T named(Map<String, T> all, String name) throws IOException {
    if (!all.containsKey(name)) throw new IOException(name + " has not begun");
    return all.get(name);
  }

  /** Gives the next edit the ids of an RPC, which a NameNode puts into its retry cache. */
  private void beginCall() {
    Server.getCurCall().set(
        new Server.Call(++callId, 0, null, null, RPC.RpcKind.RPC_PROTOCOL_BUFFER, clientId));
  }

  /** Replaces a leading path in braces by the reserved path with its inode id. */
  private String withInodeId(String word) throws IOException {
    if (!word.startsWith("{")) return word;
    int end = word.indexOf('}');
    INode inode = system.dir.getINode(word.substring(1, end));
    if (inode == null) throw new FileNotFoundException(word);
    return "/.reserved/.inodes/" + inode.getId() + word.substring(end + 1);
  }

  private static PermissionStatus permission(int mode) {
    return new PermissionStatus("hdfs", null, new FsPermission((short) mode));
  }

  /** An output stream. Like Hadoop's, it keeps its first path when the file is renamed. */
  private class Writer {
    final String client = "client" + callId, path;
    final long id, fullBytes;
    ExtendedBlock last;
    /** The pipeline of the last block, or null if that block is finished. */
    DatanodeInfo[] pipeline;

    Writer(String verb, String path) throws IOException {
      this.path = path;
      HdfsFileStatus status = verb.equals("create") ? create() : append(!verb.equals("append"));
      id = status.getFileId();
      fullBytes = BLOCK_BYTES * (status.isErasureCoded() ? 2 : 1);
    }

    private HdfsFileStatus create() throws IOException {
      return system.startFile(path, permission(0644), client, MACHINE,
          EnumSet.of(CreateFlag.CREATE, CreateFlag.OVERWRITE), false, (short) 2, BLOCK_BYTES,
          CryptoProtocolVersion.supported(), null, null, true);
    }

    private HdfsFileStatus append(boolean inNewBlock) throws IOException {
      EnumSet<CreateFlag> flags = EnumSet.of(CreateFlag.APPEND);
      if (inNewBlock) flags.add(CreateFlag.NEW_BLOCK);
      LastBlockWithStatus opened = system.appendFile(path, client, MACHINE, flags, true);
      if (opened.getLastBlock() == null) return opened.getFileStatus();
      last = copyOf(opened.getLastBlock());
      if (!inNewBlock) {
        pipeline = opened.getLastBlock().getLocations();
        ExtendedBlock old = copyOf(opened.getLastBlock());
        last = copyOf(system.bumpBlockGenerationStamp(last, client));
        beginCall();
        system.updatePipeline(
            client, old, last, pipeline, HistoryDataNodes.storages(pipeline), true);
      }
      return opened.getFileStatus();
    }

    /** Without an RPC in between, a reply shares its block with the NameNode. */
    private ExtendedBlock copyOf(LocatedBlock located) {
      ExtendedBlock block = located.getBlock();
      return new ExtendedBlock(block.getBlockPoolId(), new Block(block.getLocalBlock()));
    }

    void write(long bytes) throws IOException {
      while (bytes > 0) {
        if (pipeline == null || last.getNumBytes() == fullBytes) {
          finishBlock();
          LocatedBlock added = system.getAdditionalBlock(path, id, client, last, null, null, null);
          last = copyOf(added);
          pipeline = added.getLocations();
        }
        long part = Math.min(bytes, fullBytes - last.getNumBytes());
        last.setNumBytes(last.getNumBytes() + part);
        dataNodes.written.put(last.getBlockId(), last.getNumBytes());
        bytes -= part;
      }
    }

    /** Hadoop's client does not sync striped files. */
    void sync() throws IOException {
      if (fullBytes != BLOCK_BYTES) return;
      system.fsync(path, id, client, pipeline == null ? -1 : last.getNumBytes());
    }

    boolean close() throws IOException {
      finishBlock();
      return system.completeFile(path, client, last, id);
    }

    private void finishBlock() throws IOException {
      if (pipeline != null) dataNodes.reportFinished(last.getLocalBlock(), pipeline);
      pipeline = null;
    }
  }
}
