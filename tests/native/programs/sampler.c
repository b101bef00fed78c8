// Samples the threads of a process with perf_event, as eBPF agents do. Usage: sampler PID
// Prints each stack as a line of hexadecimal addresses, the leaf first. Ends with the process, or after two minutes.

#include <dirent.h>
#include <linux/perf_event.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { MAX_THREADS = 256, BUFFER_BYTES = 1 << 16, PERIOD_NANOS = 50000, PAUSE_MICROS = 5000, ROUNDS = 24000 };

static struct {
    int id;
    struct perf_event_mmap_page *buffer;
} threads[MAX_THREADS];
static int thread_count;

static void attach(int id) {
    for (int i = 0; i < thread_count; i++)
        if (threads[i].id == id) return;
    if (thread_count == MAX_THREADS) return;
    struct perf_event_attr event = {
        .type = PERF_TYPE_SOFTWARE,
        .size = sizeof event,
        .config = PERF_COUNT_SW_CPU_CLOCK,
        .sample_period = PERIOD_NANOS,
        .sample_type = PERF_SAMPLE_CALLCHAIN,
        .exclude_kernel = 1,
        .exclude_callchain_kernel = 1,
    };
    int file = syscall(SYS_perf_event_open, &event, id, -1, -1, 0);
    void *buffer = mmap(NULL, getpagesize() + BUFFER_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    // Other threads than the first may have ended.
    if (file < 0 && thread_count == 0) perror("perf_event_open"), exit(1);
    if (file < 0 || buffer == MAP_FAILED) return;
    threads[thread_count].id = id;
    threads[thread_count++].buffer = buffer;
}

static uint64_t word(struct perf_event_mmap_page *buffer, uint64_t at) {
    return *(uint64_t *)((char *)buffer + buffer->data_offset + at % BUFFER_BYTES);
}

static void print_stacks(struct perf_event_mmap_page *buffer) {
    uint64_t head = __atomic_load_n(&buffer->data_head, __ATOMIC_ACQUIRE);
    for (uint64_t at = buffer->data_tail; at < head;) {
        union {
            uint64_t word;
            struct perf_event_header header;
        } record = {word(buffer, at)};
        if (record.header.type == PERF_RECORD_SAMPLE) {
            // The first entry marks the start of user space. A return address is moved into its call.
            for (uint64_t i = 1, count = word(buffer, at + 8); i < count; i++)
                printf("%lx ", word(buffer, at + 16 + 8 * i) - (i > 1));
            putchar('\n');
        }
        at += record.header.size;
    }
    __atomic_store_n(&buffer->data_tail, head, __ATOMIC_RELEASE);
}

int main(int count, char **arguments) {
    // Without an argument, it only checks the permission.
    if (count != 2) return attach(getpid()), 0;
    char path[64];
    snprintf(path, sizeof path, "/proc/%s/task", arguments[1]);
    DIR *tasks;
    for (int round = 0; round < ROUNDS && (tasks = opendir(path)); round++) {
        for (struct dirent *task; (task = readdir(tasks));)
            if (task->d_name[0] != '.') attach(atoi(task->d_name));
        closedir(tasks);
        usleep(PAUSE_MICROS);
        for (int i = 0; i < thread_count; i++) print_stacks(threads[i].buffer);
        fflush(stdout);
    }
}
