import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import java.util.zip.Deflater;

/** One thread uses 0.5 s of CPU time in Java, 100 calls deep. Another one uses as much there, in a stub, and in a native method. */
public class Pools {
    static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();
    static final byte[] DATA = new byte[1 << 18], OUT = new byte[1 << 19];
    static long sink;

    static void repeat(long millis, Runnable step) {
        for (long end = THREADS.getCurrentThreadCpuTime() + millis * 1_000_000; THREADS.getCurrentThreadCpuTime() < end; ) step.run();
    }

    static void price() {
        for (int i = 0; i < 20_000; i++) sink += Integer.toString(i).hashCode();
    }

    static void filter(int depth) {
        if (depth > 0) filter(depth - 1); else repeat(500, Pools::price);
    }

    static void copy() {
        for (int i = 0; i < 100; i++) System.arraycopy(DATA, 0, OUT, i, DATA.length);
    }

    static void pack() {
        Deflater deflater = new Deflater();
        deflater.setInput(DATA);
        deflater.finish();
        sink += deflater.deflate(OUT);
        deflater.end();
    }

    /** The thread outlives its work, as in a pool. The kernel's account of a thread disappears with it. */
    static void run(String name, Runnable work) throws InterruptedException {
        CountDownLatch done = new CountDownLatch(1);
        Thread thread = new Thread(() -> {
            work.run();
            done.countDown();
            while (true) LockSupport.park();
        }, name);
        thread.setDaemon(true);
        thread.start();
        done.await();
    }

    /** It starts to work after a line of input. */
    public static void main(String[] arguments) throws Exception {
        new Random(1).nextBytes(DATA);
        System.out.println("started");
        System.in.read();
        run("web-8080-exec-1", () -> filter(100));
        run("batch-2", () -> {
            // Native time gets its pool from the thread's Java samples so far, and an interval can end at any moment.
            for (int round = 0; round < 5; round++) {
                repeat(100, Pools::pack);
                repeat(100, Pools::copy);
                repeat(100, Pools::price);
            }
        });
        Thread.sleep(300);
    }
}
