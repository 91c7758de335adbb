//! Scores points without an SDK, using only the ABI in abi/README.md.
const manifest =
    \\{"abi":{"major":1,"minor":0},"sdk":"none","functions":[{"name":"score",
    \\"inputs":[{"name":"points","columns":"id:int64,a:float64,b:float64"}],
    \\"outputs":[{"name":"out","columns":"id:int64,score:float64"}]}]}
;

// Sections 5 and 2: a container with its sections, a block with its columns.
const Head = extern struct { magic: u32 = 0x31435257, size: u32, kind: u16, sections: u16, zero: u32 = 0 };
const Section = extern struct { id: u16, flags: u16 = 1, index: u32 = 0, offset: u32, length: u32 };
const Block = extern struct { rows: u32, nodes: u32, size: u32, zero: u32 = 0 };
const Column = extern struct { length: u32, validity: u32 = 0, values: u32, bytes: u32 = 0, size: u32 = 0, zero: u32 = 0 };

const Opened = extern struct { head: Head, section: Section, handle: u32, progress: u32 };
const Effects = extern struct {
    head: Head,
    sections: [3]Section,
    result: [4]u32, // consumed, status, code, 0
    block: Block,
    columns: [2]Column,
    id: [most]i64,
    score: [most]f64,
    causes: [most]u32,
};
const most = 4096; // the most rows per response; the host calls again for the rest

var input: [9 << 20]u8 align(8) = undefined;
var opened: Opened = undefined;
var effects: Effects = undefined;
var progress: u32 = 0xffffffff;

fn address(of: anytype) u32 {
    return @intCast(@intFromPtr(of));
}

fn answer(of: anytype, size: u32) u64 {
    return @as(u64, address(of)) << 32 | size;
}

fn at(comptime T: type, base: anytype, offset: u32) [*]const T {
    return @ptrFromInt(address(base) + offset);
}

/// Returns the offset of a section of the call, or 0 if it is missing.
fn section(call: *const Head, id: u16) u32 {
    for (at(Section, call, @sizeOf(Head))[0..call.sections]) |s| {
        if (s.id == id) return s.offset;
    }
    return 0;
}

export fn weir_abi_v1() i32 {
    return 0;
}

export fn weir_alloc(size: u32) u32 {
    return if (size > input.len) 0 else address(&input);
}

export fn weir_describe(_: u32, _: u32) u64 {
    return answer(manifest.ptr, manifest.len);
}

export fn weir_open(_: u32, _: u32) u64 {
    opened = .{
        .head = .{ .size = @sizeOf(Opened), .kind = 4, .sections = 1 },
        .section = .{ .id = 1, .offset = @offsetOf(Opened, "handle"), .length = 8 },
        .handle = 0,
        .progress = address(&progress),
    };
    return answer(&opened, @sizeOf(Opened));
}

export fn weir_call(_: u32, call: *const Head, _: u32) u64 {
    const causes = at(u32, call, section(call, 1))[6];
    const place = section(call, 2);
    const n = if (place == 0) 0 else @min(causes, most); // the end-of-input call has no rows
    const consumed = if (place == 0) causes else n;
    if (n > 0) {
        const rows = at(Block, call, place);
        const columns = at(Column, rows, @sizeOf(Block));
        const id = at(i64, rows, columns[0].values);
        const a = at(f64, rows, columns[1].values);
        const b = at(f64, rows, columns[2].values);
        progress = 0; // a failure is attributed to the first row
        for (0..n) |i| {
            effects.id[i] = id[i];
            effects.score[i] = 0.25 * a[i] + 0.75 * b[i];
            effects.causes[i] = @intCast(i);
        }
        progress = 0xffffffff;
    }
    const block = @offsetOf(Effects, "block");
    const size = @offsetOf(Effects, "causes") - block;
    effects.head = .{ .size = @sizeOf(Effects), .kind = 2, .sections = 3 };
    effects.sections = .{
        .{ .id = 1, .offset = @offsetOf(Effects, "result"), .length = 16 },
        .{ .id = 3, .offset = block, .length = size },
        .{ .id = 4, .offset = @offsetOf(Effects, "causes"), .length = 4 * n },
    };
    effects.result = .{ consumed, @intFromBool(consumed < causes), 0, 0 };
    effects.block = .{ .rows = n, .nodes = 2, .size = size };
    effects.columns = .{
        .{ .length = n, .values = @offsetOf(Effects, "id") - block },
        .{ .length = n, .values = @offsetOf(Effects, "score") - block },
    };
    return answer(&effects, @sizeOf(Effects));
}
