// Kafka's Java client as share group members, a thread each. `java ShareMembers.java BOOTSTRAP`; see ../member.ts.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.serialization.StringDeserializer;

public class ShareMembers {
  static final ObjectMapper JSON = new ObjectMapper();

  public static void main(String[] args) throws Exception {
    String version = ResourceBundle.getBundle("kafka/kafka-version").getString("version");
    print(Map.of("version", "Java " + version));
    Map<String, Member> members = new HashMap<>();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      JsonNode request = JSON.readTree(line);
      Member member = members.computeIfAbsent(request.get("member").asText(), name -> new Member(args[0]));
      member.thread.execute(() -> {
        try {
          print(Map.of("id", request.get("id"), "answer", member.run(request)));
        } catch (RuntimeException error) {
          print(Map.of("id", request.get("id"), "error", error.toString()));
        }
      });
    }
    System.exit(0);
  }

  static void print(Map<String, ?> value) {
    System.out.println(JSON.valueToTree(value).toString());
  }

  static class Member {
    final ExecutorService thread = Executors.newSingleThreadExecutor();
    final String bootstrap;
    KafkaShareConsumer<String, String> consumer;
    List<ConsumerRecord<String, String>> polled = List.of();

    Member(String bootstrap) {
      this.bootstrap = bootstrap;
    }

    List<?> run(JsonNode request) {
      switch (request.get("operation").asText()) {
        case "join" -> join(request);
        case "close" -> consumer.close();
        case "poll" -> {
          return poll(request.get("waitMs").asLong());
        }
        default -> {
          return acknowledge(request.get("types"));
        }
      }
      return List.of();
    }

    void join(JsonNode request) {
      Properties config = new Properties();
      config.put("bootstrap.servers", bootstrap);
      config.put("group.id", request.get("name").asText());
      if (!request.path("isImplicit").asBoolean()) config.put("share.acknowledgement.mode", "explicit");
      if (request.path("isRecordLimit").asBoolean()) config.put("share.acquire.mode", "record_limit");
      if (request.has("maxRecords")) config.put("max.poll.records", request.get("maxRecords").asText());
      if (request.has("maxBytes")) config.put("fetch.max.bytes", request.get("maxBytes").asText());
      consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
      consumer.subscribe(List.of(request.get("name").asText()));
    }

    List<?> poll(long waitMs) {
      polled = new ArrayList<>();
      consumer.poll(Duration.ofMillis(waitMs)).forEach(polled::add);
      return polled.stream().map(record -> Map.of(
          "partition", record.partition(),
          "offset", record.offset(),
          "deliveryCount", record.deliveryCount().orElseThrow(),
          "value", record.value())).toList();
    }

    List<?> acknowledge(JsonNode types) {
      boolean isRenewal = false;
      for (int i = 0; i < types.size(); i++) {
        AcknowledgeType type = AcknowledgeType.forId((byte) types.get(i).asInt());
        consumer.acknowledge(polled.get(i), type);
        isRenewal |= type == AcknowledgeType.RENEW;
      }
      var results = consumer.commitSync().values().stream();
      List<?> errors = results.flatMap(Optional::stream).map(error -> Errors.forException(error).name()).toList();
      // Renewed records can be acknowledged again once a poll has returned them.
      if (isRenewal && errors.isEmpty()) poll(10_000);
      return errors;
    }
  }
}
