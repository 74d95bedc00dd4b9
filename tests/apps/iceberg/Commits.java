import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.iceberg.*;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.*;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.encryption.EncryptedFiles;
import org.apache.iceberg.hadoop.HadoopCatalog;
import org.apache.iceberg.io.DataWriter;
import org.apache.iceberg.types.Types;

/**
 * "create" makes a table. "append NAME FORMAT" commits files of ROWS rows until its input ends, and
 * prints each commit. "scan" prints all rows and the number of snapshots.
 */
public class Commits {
  static final int ROWS = 20;
  static final TableIdentifier TABLE = TableIdentifier.of("rows");
  static final Schema SCHEMA = new Schema(
      Types.NestedField.required(1, "key", Types.StringType.get()),
      Types.NestedField.required(2, "filler", Types.StringType.get()));

  /** Without a lock, only the NameNode's rename decides between concurrent commits. */
  public static class NoLock implements LockManager {
    public boolean acquire(String entity, String owner) { return true; }
    public boolean release(String entity, String owner) { return true; }
    public void initialize(Map<String, String> properties) {}
    public void close() {}
  }

  public static void main(String[] arguments) throws Exception {
    HadoopCatalog catalog = new HadoopCatalog();
    catalog.setConf(new HdfsConfiguration());
    catalog.initialize(
        "test", Map.of("warehouse", "hdfs://hdfsd/iceberg", "lock-impl", NoLock.class.getName()));
    switch (arguments[0]) {
      case "create" -> catalog.createTable(TABLE, SCHEMA, PartitionSpec.unpartitioned(), Map.of(
          "commit.retry.num-retries", "100",
          "commit.retry.max-wait-ms", "1000",
          "write.avro.compression-codec", "uncompressed"));
      case "append" -> append(catalog.loadTable(TABLE), arguments[1], FileFormat.valueOf(arguments[2]));
      default -> scan(catalog.loadTable(TABLE));
    }
    System.exit(0);
  }

  static void append(Table table, String name, FileFormat format) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    CompletableFuture<Long> end = CompletableFuture.supplyAsync(() -> input.lines().count());
    var writers = new GenericFileWriterFactory.Builder(table).dataFileFormat(format).build();
    for (int number = 0; !end.isDone(); number++) {
      String key = name + "-" + number;
      String path = table.locationProvider().newDataLocation(format.addExtension(UUID.randomUUID().toString()));
      DataWriter<Record> writer = writers.newDataWriter(
          EncryptedFiles.plainAsEncryptedOutput(table.io().newOutputFile(path)), table.spec(), null);
      try (writer) {
        for (int row = 0; row < ROWS; row++) {
          writer.write(GenericRecord.create(SCHEMA).copy("key", key + " " + row, "filler", "x".repeat(20_000)));
          Thread.sleep(50); // An outage needs a block that is being written.
        }
      }
      table.newAppend().appendFile(writer.toDataFile()).commit();
      System.out.println("committed " + key);
    }
  }

  static void scan(Table table) throws Exception {
    for (Record row : IcebergGenerics.read(table).build()) {
      System.out.println("row " + row.getField("key"));
    }
    System.out.println("snapshots " + table.history().size());
  }
}
