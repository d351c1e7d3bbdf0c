/* replay.c: a main function for running a fuzzer without libFuzzer. It passes each file on the
 * command line to the fuzzer. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int main(int argc, char **argv) {
    const size_t size_max = (size_t)1 << 24;
    for (int i = 1; i < argc; i++) {
        FILE *file = fopen(argv[i], "rb");
        uint8_t *data = malloc(size_max);
        if (file == NULL || data == NULL) return 1;
        size_t size = fread(data, 1, size_max, file);
        fclose(file);
        /* Shrink the buffer, so that AddressSanitizer detects a read past its end. */
        data = realloc(data, size + 1);
        LLVMFuzzerTestOneInput(data, size);
        free(data);
        printf("%s: %zu bytes\n", argv[i], size);
    }
    return 0;
}
