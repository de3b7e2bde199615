import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * A load generator that uses the Kafka Java producer and consumer. It keeps running between measurements so that the JVM stays warm.
 *
 * <p>It reads commands from standard input and prints one number for each. "write TOPIC BYTES SECONDS", "fill TOPIC BYTES COUNT" and
 * "read TOPIC SECONDS" print records per second. "alone TOPIC SECONDS" prints the median latency in milliseconds with one record in
 * flight.
 */
public class Load {
  static final int PARTITIONS = 3;
  /** Number of records to leave unread at the end of each partition, because a fetch at the log end would wait for new data. */
  static final int UNREAD = 4_000;

  static Properties properties(String brokers, String... settings) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", brokers);
    for (int i = 0; i < settings.length; i += 2) properties.put(settings[i], settings[i + 1]);
    return properties;
  }

  static KafkaProducer<byte[], byte[]> producer(String brokers, String lingerMs, String batchBytes) {
    String serializer = "org.apache.kafka.common.serialization.ByteArraySerializer";
    return new KafkaProducer<>(properties(brokers, "acks", "all", "linger.ms", lingerMs, "batch.size", batchBytes,
        "key.serializer", serializer, "value.serializer", serializer));
  }

  static double write(KafkaProducer<byte[], byte[]> producer, String topic, int bytes, double seconds, long count) {
    byte[] value = new byte[bytes];
    AtomicLong acknowledged = new AtomicLong();
    long start = System.nanoTime();
    for (long sent = 0; System.nanoTime() - start < seconds * 1e9 && sent < count; sent += 64) {
      for (int i = 0; i < 64; i++) {
        producer.send(new ProducerRecord<>(topic, value), (metadata, error) -> {
          if (error == null) acknowledged.incrementAndGet();
        });
      }
    }
    producer.flush();
    return acknowledged.get() / ((System.nanoTime() - start) / 1e9);
  }

  static double alone(KafkaProducer<byte[], byte[]> producer, String topic, double seconds) throws Exception {
    long[] times = new long[1_000_000];
    int count = 0;
    for (long start = System.nanoTime(); System.nanoTime() - start < seconds * 1e9 && count < times.length; count++) {
      long sent = System.nanoTime();
      producer.send(new ProducerRecord<>(topic, new byte[100])).get();
      times[count] = System.nanoTime() - sent;
    }
    Arrays.sort(times, 0, count);
    return times[count / 2] / 1e6;
  }

  static double read(String brokers, String topic, double seconds) {
    String deserializer = "org.apache.kafka.common.serialization.ByteArrayDeserializer";
    Properties properties = properties(brokers, "key.deserializer", deserializer, "value.deserializer", deserializer);
    try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(properties)) {
      List<TopicPartition> partitions = java.util.stream.IntStream.range(0, PARTITIONS)
          .mapToObj(partition -> new TopicPartition(topic, partition)).toList();
      consumer.assign(partitions);
      long count = 0;
      Map<TopicPartition, Long> first = consumer.beginningOffsets(partitions);
      Map<TopicPartition, Long> end = consumer.endOffsets(partitions);
      first.forEach(consumer::seek);
      consumer.poll(Duration.ofSeconds(5));
      long start = System.nanoTime();
      while (System.nanoTime() - start < seconds * 1e9) {
        ConsumerRecords<byte[], byte[]> records = consumer.poll(Duration.ofMillis(500));
        count += records.count();
        for (TopicPartition partition : records.partitions()) {
          if (consumer.position(partition) > end.get(partition) - UNREAD) consumer.seek(partition, first.get(partition));
        }
      }
      return count / ((System.nanoTime() - start) / 1e9);
    }
  }

  public static void main(String[] arguments) throws Exception {
    String brokers = arguments[0];
    try (KafkaProducer<byte[], byte[]> bulk = producer(brokers, "5", "262144");
        KafkaProducer<byte[], byte[]> single = producer(brokers, "0", "16384")) {
      for (Scanner lines = new Scanner(System.in); lines.hasNextLine();) {
        String[] words = lines.nextLine().split(" ");
        double figure = switch (words[0]) {
          case "write" -> write(bulk, words[1], Integer.parseInt(words[2]), Double.parseDouble(words[3]), Long.MAX_VALUE);
          case "fill" -> write(bulk, words[1], Integer.parseInt(words[2]), 60, Long.parseLong(words[3]));
          case "alone" -> alone(single, words[1], Double.parseDouble(words[2]));
          default -> read(brokers, words[1], Double.parseDouble(words[2]));
        };
        System.out.println(String.format(Locale.ROOT, "%.3f", figure));
      }
    }
  }
}
