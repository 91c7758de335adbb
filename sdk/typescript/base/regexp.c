/* The regular expressions of QuickJS, with shortcuts for strings of 8-bit characters. build.sh makes corrected.c from libregexp.c.
 * Its header has room for the set of characters with which a match can start, and it calls the functions declared first. */
#include <stdint.h>

#define SHORTCUT static inline __attribute__((always_inline))

/* A repetition's end, and the number of its elements that backtracking must consider. The end is NULL if there is no shortcut. */
typedef struct run {
    const uint8_t *end;
    uint32_t count;
} run;

enum { STARTS_BYTES = 256 / 8 };
static const uint8_t no_starts[STARTS_BYTES];

static void find_starts(uint8_t *bytecode);
static intptr_t search(void *context, uint8_t **capture, uintptr_t *stack, int stack_len, const uint8_t *pc, const uint8_t *at, int no_recurse);
SHORTCUT run match_run(const void *context, const uint8_t *element, const uint8_t *next, const uint8_t *at, uint32_t least, uint32_t most);

#include "corrected.c"

/* The length of the loop over all positions, which precedes a pattern unless it is sticky. */
enum { SEARCH_LOOP_BYTES = 11, MAX_START_STEPS = 100 };

/* Returns the size of an instruction that matches one character, or 0 for other instructions. */
SHORTCUT uint32_t class_size(const uint8_t *pc) {
    return *pc == REOP_range ? 3 + 4 * get_u16(pc + 1) : *pc == REOP_char ? 3 : *pc == REOP_dot || *pc == REOP_any;
}

/* Reports whether such an instruction accepts a character. If so, it also accepts the range from low to high around it.
 * Otherwise it accepts no character between this one and low. */
SHORTCUT BOOL accepts(const uint8_t *pc, uint32_t c, uint32_t *low, uint32_t *high) {
    if (*pc == REOP_range) {
        for (const uint8_t *range = pc + 3, *end = range + 4 * get_u16(pc + 1); range < end; range += 4)
            if (c <= (*high = get_u16(range + 2))) return c >= (*low = get_u16(range));
    } else if (*pc != REOP_char) {
        *low = c > '\r' ? '\r' + 1 : c, *high = c > '\r' ? 0xff : c;
        return *pc == REOP_any || !is_line_terminator(c);
    } else if (c <= (*low = *high = get_u16(pc + 1))) {
        return c == *low;
    }
    *low = UINT16_MAX;
    return FALSE;
}

/* Adds the characters that the instructions from pc can consume first. Returns FALSE if they are unknown. */
static BOOL add_starts(uint8_t *starts, const uint8_t *pc, int flags, int *steps) {
    for (; --*steps > 0; pc += reopcode_info[*pc].size) {
        if (class_size(pc)) {
            BOOL folds = flags & LRE_FLAG_IGNORECASE;
            for (uint32_t c = 0, low, high; c <= 0xff; c++) {
                if (accepts(pc, folds ? lre_canonicalize(c, !!(flags & LRE_FLAG_UNICODE)) : c, &low, &high)) starts[c / 8] |= 1 << c % 8;
                else if (!folds && low > c) c = low - 1;
            }
            return TRUE;
        }
        switch (*pc) {
        case REOP_split_goto_first:
        case REOP_split_next_first:
            if (!add_starts(starts, pc + 5 + (int32_t)get_u32(pc + 1), flags, steps)) return FALSE;
            break;
        case REOP_simple_greedy_quant:
            if (!add_starts(starts, pc + 17, flags, steps)) return FALSE;
            return get_u32(pc + 5) || add_starts(starts, pc + 17 + get_u32(pc + 1), flags, steps);
        case REOP_goto: return add_starts(starts, pc + 5 + (int32_t)get_u32(pc + 1), flags, steps);
        case REOP_line_start:
        case REOP_word_boundary:
        case REOP_not_word_boundary:
        case REOP_save_start:
        case REOP_save_end:
        case REOP_save_reset:
        case REOP_push_i32: break;
        default: return FALSE;
        }
    }
    return FALSE;
}

static void find_starts(uint8_t *bytecode) {
    uint8_t *pc = bytecode + RE_HEADER_LEN, *starts = pc - STARTS_BYTES;
    int flags = lre_get_flags(bytecode), steps = MAX_START_STEPS;
    if (flags & LRE_FLAG_STICKY || !add_starts(starts, pc + SEARCH_LOOP_BYTES, flags, &steps)) memset(starts, 0xff, STARTS_BYTES);
}

/* Replaces the loop over all positions with one that skips those at which no match can start. */
static intptr_t search(void *context, uint8_t **capture, uintptr_t *stack, int stack_len, const uint8_t *pc, const uint8_t *at, int no_recurse) {
    REExecContext *s = context;
    if (s->cbuf_type || *pc == REOP_save_start) return lre_exec_backtrack(s, capture, stack, stack_len, pc, at, no_recurse);
    const uint8_t *starts = pc - STARTS_BYTES, *end = s->cbuf_end;
    pc += SEARCH_LOOP_BYTES;
    BOOL anchored = pc[reopcode_info[REOP_save_start].size] == REOP_line_start && !s->multi_line;
    for (;; at++) {
        while (!anchored && at < end && !(starts[*at / 8] >> *at % 8 & 1)) at++;
        intptr_t result = lre_exec_backtrack(s, capture, stack, stack_len, pc, at, no_recurse);
        if (result || anchored || at == end) return result;
        for (int i = 0; i < 2 * s->capture_count; i++) capture[i] = NULL;
    }
}

/* Matches a greedy repetition of one character, without a recursive call for each. */
SHORTCUT run match_run(const void *context, const uint8_t *element, const uint8_t *next, const uint8_t *at, uint32_t least, uint32_t most) {
    const REExecContext *s = context;
    if (s->cbuf_type || !class_size(element) || element + class_size(element) + 1 != next) return (run){};
    const uint8_t *p = at, *end = (size_t)(s->cbuf_end - at) > most ? at + most : s->cbuf_end;
    uint32_t low, high;
    if (s->ignore_case) {
        while (p < end && accepts(element, lre_canonicalize(*p, s->is_unicode), &low, &high)) p++;
    } else {
        while (p < end && accepts(element, *p, &low, &high))
            do p++;
            while (p < end && *p - low <= high - low);
    }
    /* A shorter repetition cannot succeed if it must be followed by a character that it does not accept. */
    while (*next == REOP_save_start || *next == REOP_save_end) next += reopcode_info[REOP_save_end].size;
    BOOL possessive = *next == REOP_char && get_u16(next + 1) <= 0x7f && !accepts(element, get_u16(next + 1), &low, &high);
    return (run){p, possessive && (size_t)(p - at) > least ? least : (uint32_t)(p - at)};
}
