import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;

/** Works for 0.3 s of CPU time in its first method, sleeps for some milliseconds, and prints the folder of the recording in its options. */
public class Brief {
    static long sink;

    static void first(ThreadMXBean threads) {
        for (long end = threads.getCurrentThreadCpuTime() + 300_000_000; threads.getCurrentThreadCpuTime() < end; ) {
            for (int i = 0; i < 200_000; i++) sink = sink * 31 + i;
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        first(ManagementFactory.getThreadMXBean());
        Thread.sleep(Long.parseLong(arguments[0]));
        for (String option : ManagementFactory.getRuntimeMXBean().getInputArguments()) {
            if (option.contains("filename=")) System.out.println(option.split("filename=")[1].split(",")[0]);
        }
    }
}
