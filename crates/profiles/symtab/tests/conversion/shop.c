// Calls `mark` from known functions and lines.
void mark(const char *name, int line);
int tax(int amount);

static inline __attribute__((always_inline)) void round_up(void) {
    mark("inlined", __LINE__);
}

static inline __attribute__((always_inline)) void price(void) {
    round_up();
}

// The linker discards this. It is large enough to reach from address 0 into the code.
void unused(void) {
    __asm__(".fill 8192, 4, 0");
    price();
    __asm__(".fill 8192, 4, 0");
}

__attribute__((noinline)) int checkout(int amount) {
    price();
    mark("direct", __LINE__);
    return tax(amount) + 1;
}
