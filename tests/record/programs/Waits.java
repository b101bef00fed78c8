import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;

/** See waits.py. */
public class Waits {
    static long sink;

    static void fetch() throws IOException {
        InetAddress host = InetAddress.getLoopbackAddress();
        try (ServerSocket far = new ServerSocket(0, 1, host); Socket near = new Socket(host, far.getLocalPort())) {
            near.setSoTimeout(6000);
            near.getInputStream().read();
        } catch (SocketTimeoutException expected) {
            // The other side never answers.
        }
    }

    static void price() {
        for (long end = System.nanoTime() + 2_000_000_000L; System.nanoTime() < end; ) {
            for (int i = 0; i < 200_000; i++) sink = sink * 31 + i;
        }
    }

    public static void main(String[] arguments) throws IOException {
        System.out.println("started");
        System.in.read();
        long start = System.nanoTime();
        fetch();
        long fetched = System.nanoTime();
        price();
        long priced = System.nanoTime();
        System.out.println(fetched - start);
        System.out.println(priced - fetched);
        System.in.read();
    }
}
