// Writes each line of JSON again with Jackson's defaults, as Confluent's proxy and Strimzi's bridge do with a key.
import com.fasterxml.jackson.core.StreamWriteFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

public class JsonKeys {
  public static void main(String[] args) throws IOException {
    // Before Java 19, some doubles have surplus digits. Jackson includes the algorithm of the later versions.
    var mapper = JsonMapper.builder()
        .configure(StreamWriteFeature.USE_FAST_DOUBLE_WRITER, Runtime.version().feature() < 19)
        .build();
    for (String line : new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\n")) {
      System.out.write(mapper.writeValueAsBytes(mapper.readTree(line.getBytes(StandardCharsets.UTF_8))));
      System.out.println();
    }
  }
}
