// A second unit, which link-time optimisation inlines into the first.
void mark(const char *name, int line);

int tax(int amount) {
    mark("other unit", __LINE__);
    return amount + 2;
}

__attribute__((noipa)) int first_twin(int amount) {
    mark("twin", 0);
    return amount;
}

__attribute__((noipa)) int second_twin(int amount) {
    mark("twin", 0);
    return amount;
}
