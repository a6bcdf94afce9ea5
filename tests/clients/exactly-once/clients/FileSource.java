// Brings a file into a topic with Kafka Connect: bootstrap, file, topic, directory for its settings, and
// optionally a file with more settings of the worker. Never ends.
import java.io.IOException;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.kafka.connect.cli.ConnectDistributed;

public class FileSource {
    private static final HttpClient HTTP = HttpClient.newHttpClient();

    public static void main(String[] args) throws Exception {
        int port = freePort();
        var worker = Path.of(args[3], "worker.properties");
        Files.writeString(worker, workerConfig(args, port) + (args.length > 4 ? Files.readString(Path.of(args[4])) : ""));
        var thread = new Thread(() -> ConnectDistributed.main(new String[] {worker.toString()}));
        thread.start();
        var connector = "http://127.0.0.1:" + port + "/connectors/lines";
        while (send("PUT", connector + "/config", connectorConfig(args)) >= 300) Thread.sleep(500);
        // Connect does not restart a failed task by itself.
        while (true) {
            Thread.sleep(1000);
            send("POST", connector + "/restart?includeTasks=true&onlyFailed=true", "");
        }
    }

    private static int freePort() throws IOException {
        try (var socket = new ServerSocket(0)) {
            return socket.getLocalPort();
        }
    }

    private static String workerConfig(String[] args, int port) {
        return """
                bootstrap.servers=%s
                group.id=%s-workers
                exactly.once.source.support=enabled
                config.storage.topic=%2$s-configs
                config.storage.replication.factor=-1
                offset.storage.topic=%2$s-offsets
                offset.storage.replication.factor=-1
                offset.storage.partitions=1
                status.storage.topic=%2$s-status
                status.storage.replication.factor=-1
                status.storage.partitions=1
                key.converter=org.apache.kafka.connect.storage.StringConverter
                value.converter=org.apache.kafka.connect.storage.StringConverter
                listeners=http://127.0.0.1:%3$d
                session.timeout.ms=10000
                """.formatted(args[0], args[2], port);
    }

    private static String connectorConfig(String[] args) {
        return """
                {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "tasks.max": "1",
                 "file": "%s", "topic": "%s", "batch.size": "500",
                 "exactly.once.support": "required", "transaction.boundary": "poll"}
                """.formatted(args[1], args[2]);
    }

    /** The status; 599: no answer. */
    private static int send(String method, String url, String body) throws InterruptedException {
        var request = HttpRequest.newBuilder(URI.create(url)).header("Content-Type", "application/json")
                .method(method, BodyPublishers.ofString(body)).build();
        try {
            return HTTP.send(request, BodyHandlers.discarding()).statusCode();
        } catch (IOException error) {
            return 599;
        }
    }
}
