package org.example.stock;

/** Counts items for three seconds. The agent takes its settings from the environment. */
public class Count {
    static long items(int shelves) {
        long reserved = work(shelves);
        long stored = work(9 * shelves);
        return stored - reserved;
    }

    static long work(int rounds) {
        long sum = 0;
        for (int i = 0; i < rounds; i++) sum += i % 7;
        return sum;
    }

    public static void main(String[] arguments) {
        long sum = 0;
        long until = System.currentTimeMillis() + 3000;
        while (System.currentTimeMillis() < until) sum += items(100_000);
        System.out.println(sum);
    }
}
