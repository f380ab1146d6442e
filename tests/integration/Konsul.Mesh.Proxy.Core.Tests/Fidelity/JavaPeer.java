import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static java.util.stream.Collectors.joining;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Scanner;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/** The JDK's HttpServer, HttpClient (which offers h2c by default), HttpURLConnection and WebSocket client. README.md lists the routes. */
public class JavaPeer {
    interface Case {
        void run(String address, Map<String, String> seen) throws Exception;
    }

    static final long DEADLINE = Long.parseLong(System.getenv().getOrDefault("KONSUL_FIDELITY_DEADLINE", "60"));
    static final byte[] LARGE = "0123456789a".repeat(100_000).getBytes(UTF_8);
    static final Semaphore RELEASED = new Semaphore(0);
    static final ExecutorService WORKERS = Executors.newCachedThreadPool();
    static final HttpClient CLIENT = HttpClient.newHttpClient();

    static final Map<String, Map<String, Case>> SUITES = Map.of(
        "websocket", Map.of("WebSocket", JavaPeer::webSocket),
        "http", Map.of(
            "GET", send("/a%2Fb//c;d?e=%20+&e", r -> r.headers("X-Twice", "1", "X-Twice", "2", "X-Empty", "")),
            "HEAD", send("/", r -> r.method("HEAD", BodyPublishers.noBody())),
            "upload", send("/", r -> r.PUT(BodyPublishers.ofByteArray(LARGE))),
            "chunked upload", send("/", r -> r.POST(BodyPublishers.ofInputStream(() -> new ByteArrayInputStream(LARGE)))),
            "download", send("/download", r -> r),
            "events", send("/events", r -> r),
            "status 304", send("/status/304", r -> r),
            "status 503", send("/status/503", r -> r),
            "HttpURLConnection", JavaPeer::urlConnection));

    public static void main(String[] args) throws IOException {
        System.setProperty("sun.net.httpserver.nodelay", "true");
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", JavaPeer::route);
        server.setExecutor(WORKERS);
        server.start();
        System.out.println("{\"http\":" + server.getAddress().getPort() + "}");
        for (var commands = new Scanner(System.in); commands.hasNext(); ) {
            var suite = new TreeMap<>(SUITES.get(commands.next()));
            var address = "127.0.0.1:" + commands.next();
            System.out.println(json(suite, c -> json(observe(c, address), JavaPeer::quote)));
        }
        System.exit(0);
    }

    static void route(HttpExchange exchange) throws IOException {
        try (exchange) {
            var body = exchange.getRequestBody().readAllBytes();
            var target = exchange.getRequestURI().toString();
            var headers = exchange.getResponseHeaders();
            var out = exchange.getResponseBody();
            if (target.equals("/events")) {
                headers.add("Content-Type", "text/event-stream");
                exchange.sendResponseHeaders(200, 0);
                out.write("data: 1\n\n".getBytes(UTF_8));
                out.flush();
                RELEASED.acquireUninterruptibly();
                out.write("data: 2\n\n".getBytes(UTF_8));
            } else if (target.equals("/release")) {
                RELEASED.release();
                exchange.sendResponseHeaders(204, -1);
            } else if (target.equals("/download")) {
                exchange.sendResponseHeaders(200, 0);
                out.write(LARGE);
            } else if (target.startsWith("/status/")) {
                exchange.sendResponseHeaders(Integer.parseInt(target.substring(8)), -1);
            } else {
                exchange.getRequestHeaders().forEach((name, values) -> headers.put("Echo-" + name, values));
                headers.add("Echo-Line", exchange.getRequestMethod() + " " + target);
                headers.put("Set-Cookie", List.of("a=1", "b=2"));
                exchange.sendResponseHeaders(200, body.length > 0 ? body.length : -1);
                if (body.length > 0) {
                    out.write(body);
                }
            }
        }
    }

    static Case send(String target, UnaryOperator<HttpRequest.Builder> configure) {
        return (address, seen) -> {
            var request = configure.apply(HttpRequest.newBuilder(URI.create("http://" + address + target))).build();
            var response = CLIENT.send(request, BodyHandlers.ofInputStream());
            if (target.equals("/events")) {
                seen.put("first event", describe(response.body().readNBytes(9)));
                send("/release", r -> r).run(address, new TreeMap<>());
            }
            record(seen, response.statusCode(), response.headers().map(), response.body().readAllBytes());
        };
    }

    static void urlConnection(String address, Map<String, String> seen) throws IOException {
        var connection = (HttpURLConnection) URI.create("http://" + address + "/").toURL().openConnection();
        connection.setDoOutput(true);
        connection.getOutputStream().write("a=1".getBytes(UTF_8));
        record(seen, connection.getResponseCode(), connection.getHeaderFields(), connection.getInputStream().readAllBytes());
    }

    static void webSocket(String address, Map<String, String> seen) {
        var text = new StringBuilder();
        var closed = new CompletableFuture<String>();
        var socket = CLIENT.newWebSocketBuilder().subprotocols("chat").buildAsync(URI.create("ws://" + address), new WebSocket.Listener() {
            @Override
            public CompletionStage<?> onText(WebSocket socket, CharSequence data, boolean last) {
                text.append(data).append(last ? "." : "");
                return WebSocket.Listener.super.onText(socket, data, last);
            }

            @Override
            public CompletionStage<?> onPing(WebSocket socket, ByteBuffer data) {
                text.append("(ping)");
                return WebSocket.Listener.super.onPing(socket, data);
            }

            @Override
            public CompletionStage<?> onClose(WebSocket socket, int code, String reason) {
                closed.complete(code + " " + reason);
                return null;
            }
        }).join();
        socket.sendText("K\u00f6ln", false).join().sendText("a".repeat(60_000), true).join().sendPing(ByteBuffer.allocate(4)).join();
        socket.sendClose(4000, "bye");
        seen.putAll(Map.of("close", closed.join(), "text", describe(text.toString().getBytes(UTF_8)), "protocol", socket.getSubprotocol()));
    }

    static Map<String, String> observe(Case test, String address) {
        try {
            return WORKERS.submit(() -> {
                var seen = new TreeMap<String, String>();
                test.run(address, seen);
                return seen;
            }).get(DEADLINE, SECONDS);
        } catch (Exception e) {
            return Map.of("failure", e.toString());
        }
    }

    static void record(Map<String, String> seen, int status, Map<String, List<String>> headers, byte[] body) {
        seen.put("status", Integer.toString(status));
        seen.put("response body", describe(body));
        headers.forEach((name, values) -> {
            if (name != null) {
                seen.put("response " + name.toLowerCase(Locale.ROOT), String.join(" | ", values));
            }
        });
    }

    static String describe(byte[] data) {
        return data.length + " bytes " + Integer.toHexString(Arrays.hashCode(data));
    }

    static <T> String json(Map<String, T> map, Function<T, String> value) {
        return map.entrySet().stream().map(e -> quote(e.getKey()) + ":" + value.apply(e.getValue())).collect(joining(",", "{", "}"));
    }

    static String quote(String text) {
        return text.chars().mapToObj(c -> "\\u" + HexFormat.of().toHexDigits((char) c)).collect(joining("", "\"", "\""));
    }
}
