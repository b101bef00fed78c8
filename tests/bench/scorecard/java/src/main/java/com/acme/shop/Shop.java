package com.acme.shop;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.samskivert.mustache.Mustache;
import com.samskivert.mustache.Template;
import io.javalin.Javalin;
import io.javalin.http.Context;
import io.javalin.http.Handler;
import io.pyroscope.labels.v2.LabelsSet;
import io.pyroscope.labels.v2.ScopedContext;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import org.commonmark.parser.Parser;
import org.commonmark.renderer.html.HtmlRenderer;

/**
 * A web application with Javalin, H2, Jackson, JMustache and commonmark. The Java agent profiles it.
 * The variable FAULT switches one of its faults on. With JOB_PAGES, it exports that many pages and exits.
 */
public final class Shop {
    private static final String FAULT = System.getenv().getOrDefault("FAULT", "");
    private static final int PAGE_SIZE = 40;
    private static final int PAGE_COUNT = 10;
    private static final int ENTRY_BYTES = 256 << 10;
    private static final int RECENT_VISITS = 8;
    private static final int CACHE_ENTRIES = 300;
    private static final Parser PARSER = Parser.builder().build();
    private static final HtmlRenderer RENDERER = HtmlRenderer.builder().build();
    private static final ObjectMapper MAPPER = new ObjectMapper();
    private static final Template PAGE = Mustache.compiler()
        .compile(new InputStreamReader(Shop.class.getResourceAsStream("/products.mustache"), StandardCharsets.UTF_8));
    private static final Queue<byte[]> VISITS = new LinkedBlockingQueue<>();
    private static final Queue<byte[]> THUMBNAILS = new LinkedBlockingQueue<>();
    private static final Journal ORDERS = new Journal();
    private static Connection database;

    public record Size(int height, int width) {}

    public record Product(int id, int cents, String name, String size, String description) {}

    /** Sleeps for the times that a disk would take. */
    static final class Journal {
        private static final int WRITE_MS = 2;
        private static final int FLUSH_MS = 80;

        synchronized void append() throws InterruptedException {
            Thread.sleep(WRITE_MS);
            if (FAULT.equals("lock")) {
                Thread.sleep(FLUSH_MS);
            }
        }
    }

    /** Returns the lowest price of all discount tiers. */
    static int price(int id) {
        long lowest = 100_000;
        for (long tier = 1; tier <= 1000; tier++) {
            lowest = Math.min(lowest, 500 + (id * 7919L + tier * 104729) % (9000 + tier));
        }
        return (int) lowest;
    }

    static String describe(int id) {
        String text = "A **sturdy** lamp, [model %d](/models/%d).\n\n* brass & glass\n* *two* bulbs\n".formatted(id, id);
        return RENDERER.render(PARSER.parse(text));
    }

    static String encodeSize(int id) throws IOException {
        ObjectMapper mapper = FAULT.equals("slower") ? new ObjectMapper() : MAPPER;
        return mapper.writeValueAsString(new Size(30 + id % 50, 10 + id % 20));
    }

    static List<Product> catalog(int page) throws IOException {
        List<Product> products = new ArrayList<>();
        for (int id = page * PAGE_SIZE; id < (page + 1) * PAGE_SIZE; id++) {
            products.add(new Product(id, price(id), "Lamp <" + id + ">", encodeSize(id), describe(id)));
        }
        return products;
    }

    static List<Integer> loadStock(List<Product> products) throws SQLException {
        List<Integer> counts = new ArrayList<>();
        int batch = FAULT.equals("rows") ? 1 : products.size();
        for (int i = 0; i < products.size(); i += batch) {
            String query = "SELECT amount FROM stock WHERE id >= " + products.get(i).id() + " ORDER BY id LIMIT " + batch;
            try (var statement = database.createStatement(); var rows = statement.executeQuery(query)) {
                while (rows.next()) {
                    counts.add(rows.getInt(1));
                }
            }
        }
        return counts;
    }

    static void rememberVisit() {
        VISITS.add(new byte[ENTRY_BYTES]);
        if (!FAULT.equals("leak") && VISITS.size() > RECENT_VISITS) {
            VISITS.remove();
        }
    }

    static void cacheThumbnail() {
        if (FAULT.equals("cache") && THUMBNAILS.size() < CACHE_ENTRIES) {
            THUMBNAILS.add(new byte[ENTRY_BYTES]);
        }
    }

    static void showProducts(Context context) throws IOException {
        rememberVisit();
        cacheThumbnail();
        context.html(PAGE.execute(Map.of("products", catalog(Integer.parseInt(context.queryParam("page"))))));
    }

    static void listProducts(Context context) throws IOException, SQLException {
        List<Product> products = catalog(Integer.parseInt(context.queryParam("page")));
        context.json(Map.of("products", products, "stock", loadStock(products)));
    }

    static void checkout(Context context) throws InterruptedException {
        ORDERS.append();
    }

    static Handler traced(Handler inner) {
        return context -> {
            String id = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
            try (var span = new ScopedContext(new LabelsSet("span_name", context.method() + " " + context.path(), "span_id", id))) {
                inner.handle(context);
            }
        };
    }

    static void exportCatalog(int pages) throws IOException {
        for (int page = 0; page < pages; page++) {
            MAPPER.writeValueAsBytes(catalog(page % PAGE_COUNT));
        }
    }

    public static void main(String[] arguments) throws IOException, SQLException {
        if (System.getenv("JOB_PAGES") != null) {
            exportCatalog(Integer.parseInt(System.getenv("JOB_PAGES")));
            return;
        }
        database = DriverManager.getConnection("jdbc:h2:mem:");
        try (var statement = database.createStatement()) {
            statement.execute("CREATE TABLE stock (id INT PRIMARY KEY, amount INT) AS SELECT x, MOD(x, 17) FROM SYSTEM_RANGE(0, "
                + PAGE_SIZE * PAGE_COUNT + ")");
        }
        Javalin.create()
            .get("/products", traced(Shop::showProducts))
            .get("/api/products", traced(Shop::listProducts))
            .get("/checkout", traced(Shop::checkout))
            .start("127.0.0.1", Integer.parseInt(System.getenv("PORT")));
    }
}
