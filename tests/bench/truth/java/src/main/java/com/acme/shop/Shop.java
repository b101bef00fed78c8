package com.acme.shop;

import com.samskivert.mustache.Mustache;
import com.samskivert.mustache.Template;
import io.javalin.Javalin;
import io.javalin.http.Context;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.commonmark.parser.Parser;
import org.commonmark.renderer.html.HtmlRenderer;

/** A small web application with Javalin, Jackson, JMustache and commonmark. The Java agent profiles it. */
public final class Shop {
    private static final int PAGE_SIZE = 200;
    private static final Parser PARSER = Parser.builder().build();
    private static final HtmlRenderer RENDERER = HtmlRenderer.builder().build();
    private static final Template PAGE = Mustache.compiler()
        .compile(new InputStreamReader(Shop.class.getResourceAsStream("/products.mustache"), StandardCharsets.UTF_8));

    public record Product(int id, int cents, String name, String description) {}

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

    static List<Product> catalog(Context context) {
        List<Product> products = new ArrayList<>();
        int first = Integer.parseInt(context.pathParam("page")) * PAGE_SIZE;
        for (int id = first; id < first + PAGE_SIZE; id++) {
            products.add(new Product(id, price(id), "Lamp <" + id + ">", describe(id)));
        }
        products.sort(Comparator.comparingInt(Product::cents));
        return products;
    }

    public static void main(String[] arguments) {
        Javalin.create()
            .get("/products/{page}", context -> context.html(PAGE.execute(Map.of("products", catalog(context)))))
            .get("/api/products/{page}", context -> context.json(catalog(context)))
            .start("127.0.0.1", Integer.parseInt(System.getenv("PORT")));
    }
}
