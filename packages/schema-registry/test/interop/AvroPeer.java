// Avro's Java library as the peer of main.ts. Reads lines of tab-separated fields, and answers each with lines.
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.avro.util.RandomData;

public class AvroPeer {
  public static void main(String[] args) throws Exception {
    var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
    int seed = 0;
    for (String line; (line = in.readLine()) != null; ) {
      String[] parts = line.split("\t", -1);
      Schema schema = new Schema.Parser().parse(parts[0]);
      if (parts.length == 1) {
        // schema -> schema, bytes and JSON of random values
        for (Object value : new RandomData(schema, 5, ++seed)) {
          var binary = new ByteArrayOutputStream();
          var json = new ByteArrayOutputStream();
          write(schema, value, EncoderFactory.get().binaryEncoder(binary, null));
          write(schema, value, EncoderFactory.get().jsonEncoder(schema, json));
          out.println(parts[0] + "\t" + HexFormat.of().formatHex(binary.toByteArray()) + "\t" + json.toString(StandardCharsets.UTF_8));
        }
      } else {
        // schema, its bytes, our bytes, our JSON -> whether they are one value
        var reader = new GenericDatumReader<Object>(schema);
        Object own = reader.read(null, binary(parts[1]));
        Object fromJson = reader.read(null, DecoderFactory.get().jsonDecoder(schema, parts[3]));
        out.println(own.equals(reader.read(null, binary(parts[2]))) && own.equals(fromJson) ? "same" : line);
      }
    }
    out.flush();
  }

  static Decoder binary(String hex) {
    return DecoderFactory.get().binaryDecoder(HexFormat.of().parseHex(hex), null);
  }

  static void write(Schema schema, Object value, Encoder encoder) throws IOException {
    new GenericDatumWriter<Object>(schema).write(value, encoder);
    encoder.flush();
  }
}
