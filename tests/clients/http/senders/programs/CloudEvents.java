// Sends and reads events with the CloudEvents SDK for Java. ../cloud-events.ts describes the arguments.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.cloudevents.CloudEvent;
import io.cloudevents.http.HttpMessageFactory;
import io.cloudevents.jackson.JsonFormat;
import io.cloudevents.kafka.CloudEventDeserializer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import org.apache.kafka.common.header.internals.RecordHeaders;

public class CloudEvents {
  static final ObjectMapper MAPPER = new ObjectMapper();
  static final JsonFormat FORMAT = new JsonFormat();

  public static void main(String[] args) throws IOException {
    for (JsonNode item : MAPPER.readTree(System.in)) {
      if (args[0].equals("send")) send(FORMAT.deserialize(MAPPER.writeValueAsBytes(item)), args[1], args[2]);
      else read(item);
    }
  }

  static void send(CloudEvent event, String url, String mode) throws IOException {
    var connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
    connection.setRequestMethod("POST");
    connection.setDoOutput(true);
    var writer = HttpMessageFactory.createWriter(connection::setRequestProperty, body -> {
      try (var out = connection.getOutputStream()) {
        if (body != null) out.write(body);
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    });
    if (mode.equals("binary")) writer.writeBinary(event);
    else writer.writeStructured(event, FORMAT);
    // Throws for an error status.
    connection.getInputStream().close();
  }

  static void read(JsonNode record) throws IOException {
    var headers = new RecordHeaders();
    record.get("headers").fields().forEachRemaining(
        header -> headers.add(header.getKey(), header.getValue().asText().getBytes(StandardCharsets.UTF_8)));
    CloudEvent event = new CloudEventDeserializer().deserialize("", headers, record.get("value").binaryValue());
    System.out.write(FORMAT.serialize(event));
    System.out.println();
  }
}
