// Prints the name, the line, the virtual address and the file offset of each call of `mark`, as a profiler would see them.
#define _GNU_SOURCE
#include <link.h>
#include <stdio.h>

int checkout(int), first_twin(int), second_twin(int);

static int locate(struct dl_phdr_info *object, size_t size, void *pc) {
    size_t address = (size_t)pc - 1 - object->dlpi_addr;
    for (const ElfW(Phdr) *load = object->dlpi_phdr; load < object->dlpi_phdr + object->dlpi_phnum; load++) {
        if (load->p_type == PT_LOAD && address - load->p_vaddr < load->p_memsz) {
            return printf("%zu,%zu\n", address, (size_t)(address - load->p_vaddr + load->p_offset));
        }
    }
    return 0;
}

__attribute__((noipa)) void mark(const char *name, int line) {
    printf("%s,%d,", name, line);
    dl_iterate_phdr(locate, __builtin_return_address(0));
}

int main(int count, char **arguments) {
    return checkout(count) + first_twin(count) + second_twin(count) == 0;
}
