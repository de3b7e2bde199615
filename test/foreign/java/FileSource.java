import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/**
 * A Kafka Connect source connector that sends each line of the configured "file" to "topic". After a restart, it resumes from
 * the stored source offset.
 */
public class FileSource extends SourceConnector {
  private Map<String, String> settings;

  @Override
  public void start(Map<String, String> settings) {
    this.settings = settings;
  }

  @Override
  public Class<? extends Task> taskClass() {
    return Reader.class;
  }

  @Override
  public List<Map<String, String>> taskConfigs(int tasksMax) {
    return List.of(settings);
  }

  @Override
  public void stop() {}

  @Override
  public ConfigDef config() {
    return new ConfigDef()
        .define("file", ConfigDef.Type.STRING, ConfigDef.Importance.HIGH, "")
        .define("topic", ConfigDef.Type.STRING, ConfigDef.Importance.HIGH, "");
  }

  @Override
  public String version() {
    return "1";
  }

  public static class Reader extends SourceTask {
    private static final int PAUSE_MS = 100;
    private RandomAccessFile file;
    private Map<String, String> partition;
    private String topic;

    @Override
    public void start(Map<String, String> settings) {
      topic = settings.get("topic");
      partition = Map.of("file", settings.get("file"));
      try {
        file = new RandomAccessFile(settings.get("file"), "r");
        var offset = context.offsetStorageReader().offset(partition);
        if (offset != null) file.seek((Long) offset.get("position"));
      } catch (IOException error) {
        throw new IllegalStateException(error);
      }
    }

    @Override
    public List<SourceRecord> poll() throws InterruptedException {
      var records = new ArrayList<SourceRecord>();
      try {
        for (var line = file.readLine(); line != null; line = file.readLine()) {
          var text = new String(line.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
          var offset = Map.of("position", file.getFilePointer());
          // Send every line to partition 0, because records are ordered only within a partition.
          records.add(new SourceRecord(partition, offset, topic, 0, Schema.STRING_SCHEMA, text));
        }
      } catch (IOException error) {
        throw new IllegalStateException(error);
      }
      if (records.isEmpty()) Thread.sleep(PAUSE_MS);
      return records;
    }

    @Override
    public void stop() {}

    @Override
    public String version() {
      return "1";
    }
  }
}
