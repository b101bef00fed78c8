package com.acme.shop;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.HttpURLConnection;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/** A worker with well-known waste, or with its remedies. See ../README.md. */
public class Worker {
    public record Order(long id, String customer, List<String> items) {}

    static final class Missing extends Exception {
        Missing(boolean hasTrace) {
            super("no such order", null, false, hasTrace);
        }
    }

    static final String ADDRESS = "^[a-z0-9._-]{1,32}@[a-z0-9.-]+\\.[a-z]{2,8}$";
    static final Pattern PATTERN = Pattern.compile(ADDRESS);
    static final ObjectMapper MAPPER = new ObjectMapper();
    static final Logger LOG = (Logger) LoggerFactory.getLogger("shop");
    static boolean wasteful;
    static KeyStore keys;
    static volatile Object result;

    static Object validate() {
        return (wasteful ? Pattern.compile(ADDRESS) : PATTERN).matcher("ann@example.org").matches();
    }

    static Object serialize() throws Exception {
        return (wasteful ? new ObjectMapper() : MAPPER).writeValueAsString(new Order(7, "ann", List.of("boots")));
    }

    static Object sign() throws Exception {
        if (wasteful || keys == null) {
            keys = KeyStore.getInstance("PKCS12");
            try (var file = Files.newInputStream(Path.of(System.getenv("KEY_STORE")))) {
                keys.load(file, "example".toCharArray());
            }
        }
        return keys.getCertificate("shop").getPublicKey().getEncoded();
    }

    static Object fetchPrice() throws Exception {
        var connection = (HttpURLConnection) new URL(System.getenv("PRICES_URL")).openConnection();
        connection.setRequestProperty("Connection", wasteful ? "close" : "keep-alive");
        try (var body = connection.getInputStream()) {
            return body.readAllBytes();
        }
    }

    static Object reject() {
        return new Missing(wasteful);
    }

    static Object audit() {
        LOG.debug("order {} of {}", 7, "ann");
        return PATTERN.matcher("bob@example.org").matches();
    }

    public static void main(String[] arguments) throws Exception {
        wasteful = arguments[0].equals("wasteful");
        LOG.setLevel(wasteful ? Level.DEBUG : Level.WARN);
        List<Callable<Object>> handlers = List.of(
                Worker::validate, Worker::validate, Worker::serialize, Worker::serialize, Worker::sign,
                Worker::fetchPrice, Worker::fetchPrice, Worker::reject, Worker::reject,
                Worker::audit, Worker::audit, Worker::audit, Worker::audit, Worker::audit);
        for (long end = System.currentTimeMillis() + 31_000; System.currentTimeMillis() < end; ) {
            for (var handle : handlers) {
                for (long until = System.currentTimeMillis() + 23; System.currentTimeMillis() < until; ) {
                    result = handle.call();
                }
            }
        }
    }
}
