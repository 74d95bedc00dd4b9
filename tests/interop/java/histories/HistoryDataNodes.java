package org.apache.hadoop.hdfs.server.namenode;

import java.io.IOException;
import java.util.*;
import org.apache.hadoop.hdfs.protocol.*;
import org.apache.hadoop.hdfs.protocolPB.PBHelper;
import org.apache.hadoop.hdfs.security.token.block.ExportedBlockKeys;
import org.apache.hadoop.hdfs.server.protocol.*;
import org.apache.hadoop.hdfs.server.protocol.BlockRecoveryCommand.RecoveringBlock;
import org.apache.hadoop.hdfs.server.protocol.ReceivedDeletedBlockInfo.BlockStatus;
import org.apache.hadoop.hdfs.util.StripedBlockUtil;
import org.apache.hadoop.util.VersionInfo;

/** Three DataNodes that store nothing, but report replicas and carry out recoveries. */
class HistoryDataNodes {
  static final ErasureCodingPolicy STRIPING =
      SystemErasureCodingPolicies.getByName("XOR-2-1-1024k");
  private static final long CAPACITY = 1L << 50;

  /** The length that the replicas of each block have reached. */
  final Map<Long, Long> written = new HashMap<>();
  private final FSNamesystem system;
  private final List<DatanodeRegistration> nodes = new ArrayList<>();

  HistoryDataNodes(FSNamesystem system) throws IOException {
    this.system = system;
    for (int port = 1; port <= 3; port++) {
      DatanodeID id = new DatanodeID("127.0.0.1", "localhost", "dn" + port, port, 0, 0, 0);
      DatanodeRegistration node = new DatanodeRegistration(
          id, system.getFSImage().getStorage(), new ExportedBlockKeys(), VersionInfo.getVersion());
      system.registerDatanode(node);
      nodes.add(node);
    }
    heartbeat();
  }

  static String[] storages(DatanodeInfo[] holders) {
    return Arrays.stream(holders).map(DatanodeID::getDatanodeUuid).toArray(String[]::new);
  }

  /** Sends the heartbeats, and returns the recoveries that the NameNode asks for. */
  List<RecoveringBlock> heartbeat() throws IOException {
    List<RecoveringBlock> asked = new ArrayList<>();
    for (DatanodeRegistration node : nodes) {
      DatanodeStorage storage = new DatanodeStorage(node.getDatanodeUuid());
      StorageReport[] reports = {new StorageReport(storage, false, CAPACITY, 0, CAPACITY, 0, 0)};
      HeartbeatResponse response = system.handleHeartbeat(node, reports, 0, 0, 0, 0, 0, null,
          false, SlowPeerReports.EMPTY_REPORT, SlowDiskReports.EMPTY_REPORT);
      for (DatanodeCommand command : response.getCommands()) {
        if (command instanceof BlockRecoveryCommand) {
          // The conversion makes the copy that an RPC would make.
          ((BlockRecoveryCommand) command).getRecoveringBlocks()
              .forEach(task -> asked.add(PBHelper.convert(PBHelper.convert(task))));
        }
      }
    }
    return asked;
  }

  void reportFinished(Block block, DatanodeInfo[] holders) throws IOException {
    for (int index = 0; index < holders.length; index++) {
      Block replica = new Block(block);
      if (block.getBlockId() < 0) {
        replica.setBlockId(block.getBlockId() + index);
        replica.setNumBytes(
            StripedBlockUtil.getInternalBlockLength(block.getNumBytes(), STRIPING, index));
        if (replica.getNumBytes() == 0) continue;
      }
      ReceivedDeletedBlockInfo[] received = {
        new ReceivedDeletedBlockInfo(replica, BlockStatus.RECEIVED_BLOCK, null)
      };
      DatanodeStorage storage = new DatanodeStorage(holders[index].getDatanodeUuid());
      system.processIncrementalBlockReport(
          holders[index], new StorageReceivedDeletedBlocks(storage, received));
    }
  }

  void recover(RecoveringBlock task) throws IOException {
    Block truncated = task.getNewBlock();
    Block result = new Block(truncated == null ? task.getBlock().getLocalBlock() : truncated);
    if (truncated == null) result.setNumBytes(written.get(result.getBlockId()));
    result.setGenerationStamp(task.getNewGenerationStamp());
    written.put(result.getBlockId(), result.getNumBytes());
    DatanodeInfo[] holders = task.getLocations();
    reportFinished(result, holders);
    system.commitBlockSynchronization(task.getBlock(), result.getGenerationStamp(),
        result.getNumBytes(), true, false, holders, storages(holders));
  }
}
