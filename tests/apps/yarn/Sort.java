import java.io.IOException;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.io.LongWritable;
import org.apache.hadoop.io.NullWritable;
import org.apache.hadoop.io.Text;
import org.apache.hadoop.mapreduce.Job;
import org.apache.hadoop.mapreduce.Mapper;
import org.apache.hadoop.mapreduce.Reducer;
import org.apache.hadoop.mapreduce.lib.input.FileInputFormat;
import org.apache.hadoop.mapreduce.lib.output.FileOutputFormat;

/** Sorts the lines of /yarn/in into /yarn/out. The reducer pauses in its file until /yarn/go exists. */
public class Sort {
  public static class Keys extends Mapper<LongWritable, Text, Text, NullWritable> {
    protected void map(LongWritable offset, Text line, Context context)
        throws IOException, InterruptedException {
      context.write(line, NullWritable.get());
    }
  }

  public static class Pausing extends Reducer<Text, NullWritable, Text, NullWritable> {
    private int count;

    protected void reduce(Text line, Iterable<NullWritable> copies, Context context)
        throws IOException, InterruptedException {
      super.reduce(line, copies, context);
      if (++count == 1000) {
        while (!FileSystem.get(context.getConfiguration()).exists(new Path("/yarn/go"))) {
          context.progress();
          Thread.sleep(200);
        }
      }
    }
  }

  public static void main(String[] arguments) throws Exception {
    Job job = Job.getInstance(new HdfsConfiguration(), "sort");
    job.setJar(arguments[0]);
    job.setMapperClass(Keys.class);
    job.setReducerClass(Pausing.class);
    job.setOutputKeyClass(Text.class);
    job.setOutputValueClass(NullWritable.class);
    FileInputFormat.addInputPath(job, new Path("/yarn/in"));
    FileOutputFormat.setOutputPath(job, new Path("/yarn/out"));
    job.submit();
    System.out.println("submitted " + job.getJobID());
    System.exit(0);
  }
}
