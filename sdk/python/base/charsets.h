/* Part of CPython's _sre: caches which ASCII characters belong to the character sets of regular expressions. Otherwise, a set such as
 * [\w.-] is interpreted item by item for every character. See SRE_CHANGES in build.py. */

enum { CHARSET_UNKNOWN, CHARSET_EXCLUDED, CHARSET_INCLUDED, CHARSET_SLOTS = 256, CHARSET_CHARACTERS = 128 };

static const SRE_CODE *charset_owners[CHARSET_SLOTS];
static unsigned char charset_answers[CHARSET_SLOTS][CHARSET_CHARACTERS];

static inline unsigned char *charset_table(const SRE_CODE *set) {
    uint32_t slot = (uint32_t)set * 0x9e3779b1u >> 24;
    if (charset_owners[slot] != set) {
        charset_owners[slot] = set;
        memset(charset_answers[slot], CHARSET_UNKNOWN, CHARSET_CHARACTERS);
    }
    return charset_answers[slot];
}

/* Must be called when a pattern is freed, because another one can get its address. */
static void charsets_forget(void) { memset(charset_owners, 0, sizeof charset_owners); }

/* Evaluates to the result of SRE(charset). The table must be that of the set. */
#define CHARSET_CONTAINS(table, set, character) ({ \
    SRE_CODE c_ = (character); \
    int answer_ = c_ < CHARSET_CHARACTERS ? (table)[c_] : CHARSET_UNKNOWN; \
    if (__builtin_expect(answer_ == CHARSET_UNKNOWN, 0)) { \
        answer_ = SRE(charset)(state, set, c_) ? CHARSET_INCLUDED : CHARSET_EXCLUDED; \
        if (c_ < CHARSET_CHARACTERS) (table)[c_] = (unsigned char)answer_; \
    } \
    answer_ == CHARSET_INCLUDED; \
})

/* A search has found no match at `at`. If the pattern starts with [set]+, none starts later in the same run of the set's characters
 * either, because the rest of the pattern would be tried at the same positions. Evaluates to the last position to skip. */
#define AFTER_FAILED_RUN(pattern, at, end) ({ \
    SRE_CHAR *last_ = (at); \
    if ((pattern)[0] == SRE_OP_REPEAT_ONE && (pattern)[2] > 0 && (pattern)[3] == SRE_MAXREPEAT && (pattern)[4] == SRE_OP_IN) \
        for (unsigned char *table_ = charset_table((pattern) + 6); last_ < (end) && CHARSET_CONTAINS(table_, (pattern) + 6, *last_);) last_++; \
    last_; \
})
