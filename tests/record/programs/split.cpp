// Each program here spends 50 %, 30 % and 20 % of the given CPU seconds in three functions. It prints "started", and at its end
// the kernel's account of its CPU time in nanoseconds, and the number of its steps.
#include <cstdio>
#include <cstdlib>
#include <ctime>

static long long cpu_nanos() {
    timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static volatile long sink;
static long steps;

__attribute__((always_inline)) static inline void spin(long long tenths) {
    for (long long end = cpu_nanos() + tenths * 7300000; cpu_nanos() < end; steps++) {
        for (int i = 0; i < 100000; i++) sink = sink + i;
    }
}

__attribute__((noinline)) void half() { spin(5); }
__attribute__((noinline)) void third() { spin(3); }
__attribute__((noinline)) void fifth() { spin(2); }

int main(int, char **arguments) {
    puts("started");
    fflush(stdout);
    while (cpu_nanos() < atof(arguments[1]) * 1e9) {
        half();
        third();
        fifth();
    }
    printf("%lld\n%ld\n", cpu_nanos(), steps);
}
