import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.net.URI;

/** The workload of the recipes for Java: a client waits for a server that computes. */
public final class Shop {
    static volatile long price;

    static void computePrice(HttpExchange exchange) throws IOException {
        var threads = ManagementFactory.getThreadMXBean();
        long until = threads.getCurrentThreadCpuTime() + 1_000_000_000L;
        while (threads.getCurrentThreadCpuTime() < until) {
            for (int i = 0; i < 100_000; i++) {
                price += i % 7;
            }
        }
        exchange.sendResponseHeaders(204, -1);
        exchange.close();
    }

    static void fetchPrice(int port) throws IOException {
        URI.create("http://127.0.0.1:" + port + "/price").toURL().openStream().close();
    }

    /** The agent does not upload at the exit. The test sends a line when the server has samples of this method. */
    static void awaitUpload() throws IOException {
        while (System.in.available() == 0) {
            price++;
        }
    }

    public static void main(String[] arguments) throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/price", Shop::computePrice);
        server.start();
        fetchPrice(server.getAddress().getPort());
        awaitUpload();
        server.stop(0);
    }
}
