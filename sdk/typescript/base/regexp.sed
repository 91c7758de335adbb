# Corrections to libregexp.c of QuickJS 2025-04-26. Each marks its line with CORRECTED, which build.sh counts.

# With the flags i and u, \w includes U+017F and U+212A, which fold to s and k. Otherwise [\W] matches these letters.
s|c_pt = char_range_table\[c >> 1\];|static const uint16_t folded_word[] = {6, '0', '9' + 1, 'A', 'Z' + 1, '_', '_' + 1, 'a', 'z' + 1, 0x17f, 0x180, 0x212a, 0x212b}; c_pt = c >> 1 == CHAR_RANGE_w >> 1 \&\& s->ignore_case \&\& s->is_unicode ? folded_word : char_range_table[c >> 1]; /* CORRECTED */|

# The same applies on both sides of \b.
s|= is_word_char(c);|= is_word_char(s->ignore_case \&\& s->is_unicode ? lre_canonicalize(c, TRUE) : c); /* CORRECTED */|

# The input is case-folded, so a class such as \p{Lu} must be too, even outside brackets.
s|ret = re_emit_range(s, cr);|ret = s->ignore_case \&\& s->is_unicode \&\& cr_regexp_canonicalize(cr, TRUE) ? re_parse_out_of_memory(s) : re_emit_range(s, cr); /* CORRECTED */|

# Each repetition of a group resets the captures inside it.
s|add_zero_advance_check = re_need_check_advance(|if (quant_max > 1 \&\& last_capture_count != s->capture_count) { if (dbuf_insert(\&s->byte_code, last_atom_start, 3)) goto out_of_memory; uint8_t *reset = s->byte_code.buf + last_atom_start; reset[0] = REOP_save_reset, reset[1] = last_capture_count, reset[2] = s->capture_count - 1; } /* CORRECTED */ &|

# The shortcuts of regexp.c, which are marked likewise.
s|define RE_HEADER_LEN 7|define RE_HEADER_LEN (7 + STARTS_BYTES) /* CORRECTED */|
s|dbuf_put_u32(&s->byte_code, 0); /. bytecode length ./|& dbuf_put(\&s->byte_code, no_starts, STARTS_BYTES); /* CORRECTED */|
s|^    \*plen = s->byte_code.size;|& find_starts(s->byte_code.buf); /* CORRECTED */|
s|ret = lre_exec_backtrack(s, capture, stack_buf|ret = /* CORRECTED */ search(s, capture, stack_buf|
s|^ *q = 0;|& run r = match_run(s, pc1, pc, cptr, quant_min, quant_max); if (r.end) cptr = r.end, q = r.count; else /* CORRECTED */|
