import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.contract.*;
import org.junit.runner.RunWith;
import org.junit.runners.Suite;

/** Runs Hadoop's contract tests through S3A. Hadoop publishes no jar with S3A's own subclasses. */
@RunWith(Suite.class)
@Suite.SuiteClasses({
  S3AContract.BulkDelete.class, S3AContract.ContentSummary.class, S3AContract.Create.class,
  S3AContract.Delete.class, S3AContract.Etag.class, S3AContract.GetFileStatus.class,
  S3AContract.Mkdir.class, S3AContract.Open.class, S3AContract.Rename.class,
  S3AContract.Root.class, S3AContract.Seek.class, S3AContract.Unbuffer.class,
  S3AContract.VectoredRead.class
})
public class S3AContract {
  private static final String[] TRAITS = {
    "is-blobstore", "is-case-sensitive", "create-visibility-delayed", "create-file-under-file-allowed",
    "rename-creates-dest-dirs", "rename-remove-dest-if-empty-dir", "rejects-seek-past-eof",
    "supports-getfilestatus", "supports-seek", "supports-seek-on-closed-file",
    "supports-strict-exceptions", "supports-unbuffer", "test.root-tests-enabled",
    "vector-io-early-eof-check"
  };

  static AbstractFSContract contract(Configuration conf) {
    conf.set("fs.contract.test.fs.s3a", "s3a://contract/");
    conf.set("fs.s3a.endpoint", System.getenv("AWS_ENDPOINT_URL"));
    conf.setInt("fs.contract.test.random-seek-count", 10);
    for (String trait : TRAITS) {
      conf.setBoolean("fs.contract." + trait, true);
    }
    return new AbstractBondedFSContract(conf) {
      @Override
      public String getScheme() {
        return "s3a";
      }
    };
  }

  public static class BulkDelete extends AbstractContractBulkDeleteTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class ContentSummary extends AbstractContractContentSummaryTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Create extends AbstractContractCreateTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Delete extends AbstractContractDeleteTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Etag extends AbstractContractEtagTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class GetFileStatus extends AbstractContractGetFileStatusTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Mkdir extends AbstractContractMkdirTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Open extends AbstractContractOpenTest {
    protected boolean areZeroByteFilesEncrypted() { return true; }
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Rename extends AbstractContractRenameTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Root extends AbstractContractRootDirectoryTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Seek extends AbstractContractSeekTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class Unbuffer extends AbstractContractUnbufferTest {
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }

  public static class VectoredRead extends AbstractContractVectoredReadTest {
    public VectoredRead(String bufferType) { super(bufferType); }
    protected AbstractFSContract createContract(Configuration conf) { return contract(conf); }
  }
}
