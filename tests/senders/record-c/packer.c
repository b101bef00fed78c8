// cc -O1 -g -fno-inline -o packer packer.c -lz
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <zlib.h>

enum { ORDERS = 20000 };
static unsigned prices[ORDERS], seed = 1;
static char text[ORDERS * 8];
static unsigned char packed[ORDERS * 9];

void price_orders(void) {
    for (int i = 0; i < ORDERS; i++) {
        for (int round = 0; round < 200; round++) seed = seed * 1664525 + 1013904223;
        prices[i] = seed % 1000000;
    }
}

int compare_prices(const void *a, const void *b) { return *(const int *)a - *(const int *)b; }

size_t format_orders(void) {
    size_t length = 0;
    qsort(prices, ORDERS, sizeof *prices, compare_prices);
    for (int i = 0; i < ORDERS; i++) length += snprintf(text + length, sizeof text - length, "%u\n", prices[i]);
    return length;
}

void pack_orders(size_t length) {
    uLongf size = sizeof packed;
    if (compress2(packed, &size, (const Bytef *)text, length, 6) != Z_OK) abort();
}

int main(void) {
    while (clock() < 2 * CLOCKS_PER_SEC) {
        price_orders();
        pack_orders(format_orders());
    }
    printf("%.3f s of CPU\n", (double)clock() / CLOCKS_PER_SEC);
}
