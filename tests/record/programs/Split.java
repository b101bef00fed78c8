import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;

/** See split.cpp. The seconds are those of the main thread. */
public class Split {
    static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();
    static long sink, steps;
    static byte[] garbage;

    static void spin(long tenths) {
        for (long end = THREADS.getCurrentThreadCpuTime() + tenths * 7_300_000; THREADS.getCurrentThreadCpuTime() < end; steps++) {
            for (int i = 0; i < 200_000; i++) sink = sink * 31 + i;
            garbage = new byte[10_000];
        }
    }

    static void half() { spin(5); }
    static void third() { spin(3); }
    static void fifth() { spin(2); }

    static long processNanos() { return ProcessHandle.current().info().totalCpuDuration().get().toNanos(); }

    public static void main(String[] arguments) {
        long start = processNanos();
        System.out.println("started");
        while (THREADS.getCurrentThreadCpuTime() < Double.parseDouble(arguments[0]) * 1e9) {
            half();
            third();
            fifth();
        }
        System.out.println(processNanos() - start);
        System.out.println(steps);
    }
}
