// The template of a generated C program. It prints a hash of the results of each function. Compile it with -fwrapv.
#include <stdint.h>
#include <stdio.h>
#include <string.h>

typedef int8_t int8;
typedef uint8_t uint8;
typedef int16_t int16;
typedef uint16_t uint16;
typedef int32_t int32;
typedef uint32_t uint32;
typedef int64_t int64;
typedef uint64_t uint64;

static uint64 shared[8];
static uint8 buffer[1 << 19];
static const uint64 inputs[] = {0, 1, 6, 0x80, 0x7fffffff, 1ull << 63, 0x9e3779b97f4a7c15, -1ull};
static int prepared;

static uint64 recurse(uint64 n) { return n == 0 ? 1 : recurse(n - 1) * 3 ^ n; }

__attribute__((noinline)) static uint64 *pick(uint64 *p, uint64 n) { return n & 3 ? p : shared; }

// Copies or fills overlapping parts of the buffer, which are occasionally long.
static uint64 shift(uint64 n, uint64 to, uint64 from) {
  uint64 length = n >> 8 & (n & 63 ? 2047 : 0x3ffff);
  to &= 0x3ffff, from &= 0x3ffff;
  memmove(buffer + to, buffer + from, length);
  if ((n & 0xf0) == 0) memset(buffer + from, (int)(n >> 32 & 255), length / 64);
  return buffer[to + length / 2];
}

// DEFINITIONS

// The test also calls this function in advance, to create a pre-initialized module.
void prepare(void) {
  for (uint32 i = 0; i < sizeof buffer; i++) buffer[i] = (uint8)(i * 7 >> 3);
  prepared = 1;
}

int main(void) {
  static uint64 (*const functions[])(uint64, uint64) = { /* NAMES */ };
  if (!prepared) prepare();
  for (unsigned i = 0; i < sizeof functions / sizeof *functions; i++) {
    uint64 hash = 0;
    for (int a = 0; a < 8; a++)
      for (int b = 0; b < 8; b++) hash = hash * 31 + functions[i](inputs[a], inputs[b]);
    printf("f %u %llu\n", i, (unsigned long long)hash);
  }
  return 0;
}
