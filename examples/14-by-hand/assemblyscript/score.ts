// Scores points without an SDK, using only the ABI in abi/README.md.
const MANIFEST = String.UTF8.encode(`{"abi":{"major":1,"minor":0},"sdk":"none","functions":[{"name":"score",
"inputs":[{"name":"points","columns":"id:int64,a:float64,b:float64"}],
"outputs":[{"name":"out","columns":"id:int64,score:float64"}]}]}`)

const MOST: u32 = 4096 // the maximum number of rows per response; the host calls again for the rest

// The response layout: header, three sections, result, a block with two columns, and the causes of its rows.
const RESULT: u32 = 64,
  BLOCK: u32 = 80,
  ID: u32 = BLOCK + 16 + 2 * 24,
  SCORE: u32 = ID + 8 * MOST,
  CAUSES: u32 = SCORE + 8 * MOST,
  SIZE: u32 = CAUSES + 4 * MOST

const INPUT_SIZE: u32 = 9 << 20
const input = heap.alloc(INPUT_SIZE)
const out = heap.alloc(SIZE)
const progress = memory.data(8)

/** Returns the offset of a section of the call, or 0 if it is missing. */
function section(call: usize, id: u16): usize {
  for (let i: usize = 0, n: usize = load<u16>(call, 10); i < n; i++) {
    const s = call + 16 + 16 * i
    if (load<u16>(s) == id) return call + load<u32>(s, 8)
  }
  return 0
}

function begin(kind: u16, sections: u16, size: u32): void {
  store<u32>(out, 0x31435257)
  store<u32>(out, size, 4)
  store<u16>(out, kind, 8)
  store<u16>(out, sections, 10)
  store<u32>(out, 0, 12)
}

function describe(i: usize, id: u16, offset: u32, length: u32): void {
  const s = out + 16 + 16 * i
  store<u16>(s, id)
  store<u16>(s, 1, 2)
  store<u32>(s, 0, 4)
  store<u32>(s, offset, 8)
  store<u32>(s, length, 12)
}

function column(i: usize, rows: u32, values: u32): void {
  const c = out + BLOCK + 16 + 24 * i
  memory.fill(c, 0, 24)
  store<u32>(c, rows)
  store<u32>(c, values - BLOCK, 8)
}

function answer(at: usize, size: u32): u64 {
  return ((at as u64) << 32) | (size as u64)
}

export function weir_abi_v1(): i32 {
  return 0
}

export function weir_alloc(size: u32): usize {
  return size > INPUT_SIZE ? 0 : input
}

export function weir_describe(_at: usize, _size: u32): u64 {
  return answer(changetype<usize>(MANIFEST), MANIFEST.byteLength)
}

export function weir_open(_at: usize, _size: u32): u64 {
  store<u32>(progress, 0xffffffff)
  begin(4, 1, 40)
  describe(0, 1, 32, 8)
  store<u32>(out, 0, 32)
  store<u32>(out, progress as u32, 36)
  return answer(out, 40)
}

export function weir_call(_handle: u32, call: usize, _size: u32): u64 {
  const causes = load<u32>(section(call, 1), 24),
    block = section(call, 2)
  const rows: u32 = block ? min(causes, MOST) : 0, // the end-of-input call has no rows
    consumed = block ? rows : causes
  if (rows) {
    const id = block + load<u32>(block, 24),
      a = block + load<u32>(block, 48),
      b = block + load<u32>(block, 72)
    store<u32>(progress, 0) // a failure is attributed to the first row
    for (let i: u32 = 0; i < rows; i++) {
      store<i64>(out + ID + 8 * i, load<i64>(id + 8 * i))
      store<f64>(out + SCORE + 8 * i, 0.25 * load<f64>(a + 8 * i) + 0.75 * load<f64>(b + 8 * i))
      store<u32>(out + CAUSES + 4 * i, i)
    }
    store<u32>(progress, 0xffffffff)
  }
  begin(2, 3, SIZE)
  describe(0, 1, RESULT, 16)
  describe(1, 3, BLOCK, CAUSES - BLOCK)
  describe(2, 4, CAUSES, 4 * rows)
  store<u32>(out + RESULT, consumed)
  store<u32>(out + RESULT, consumed < causes ? 1 : 0, 4)
  store<u64>(out + RESULT, 0, 8)
  store<u32>(out + BLOCK, rows)
  store<u32>(out + BLOCK, 2, 4)
  store<u32>(out + BLOCK, CAUSES - BLOCK, 8)
  store<u32>(out + BLOCK, 0, 12)
  column(0, rows, ID)
  column(1, rows, SCORE)
  return answer(out, SIZE)
}
