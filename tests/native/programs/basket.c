// A small program for each linker: static and exported functions, inlined calls, and calls of a library.
#include <stdio.h>
#include <string.h>
#include <unistd.h>

volatile long sink;

static inline __attribute__((always_inline)) void round_cents(long n) {
    for (long i = 0; i < n; i++)
        sink = sink * 31 + i;
}

static inline __attribute__((always_inline)) void add_tax(long n) {
    sink += n / 5;
    round_cents(n + 1);
}

// The code must span several pages, so that a wrong page gives a wrong name.
#define STEP(n)                                           \
    static __attribute__((noipa)) void scan_##n(long x) { \
        add_tax(x * n);                                   \
    }                                                     \
    void step_##n(long x) {                               \
        scan_##n(x);                                      \
        round_cents(x + n);                               \
    }
#define FOUR(n) STEP(n##1) STEP(n##2) STEP(n##3) STEP(n##4)
#define SIXTEEN(n) FOUR(n##1) FOUR(n##2) FOUR(n##3) FOUR(n##4)
SIXTEEN(1)
SIXTEEN(2)
SIXTEEN(3)
SIXTEEN(4)

int main(int count, char **arguments) {
    step_111(strlen(arguments[0]) + count);
    puts("ready");
    fflush(stdout);
    return pause();
}
