export interface Part {
  kind: 'same' | 'added' | 'removed' | 'skipped'
  text: string
}

const around = 3 // context lines before and after a change
const most = 4_000_000 // pairs of lines to compare

/** difference returns a line-by-line diff, which is empty if the texts are equal. */
export function difference(was: string, is: string): Part[] {
  const a = was.replace(/\n$/, '').split('\n')
  const b = is.replace(/\n$/, '').split('\n')
  let head = 0
  while (head < a.length && head < b.length && a[head] === b[head]) head++
  let tail = 0
  while (tail < a.length - head && tail < b.length - head && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail++
  const middle = compare(a.slice(head, a.length - tail), b.slice(head, b.length - tail))
  if (middle.length === 0) return []
  const same = (lines: string[]): Part[] => lines.map((text) => ({ kind: 'same', text }))
  return shortened([...same(a.slice(0, head)), ...middle, ...same(a.slice(a.length - tail))])
}

/** compare computes a diff from the longest common subsequence of lines. */
function compare(a: string[], b: string[]): Part[] {
  const removed = (text: string): Part => ({ kind: 'removed', text })
  const added = (text: string): Part => ({ kind: 'added', text })
  if (a.length * b.length > most) return [...a.map(removed), ...b.map(added)]
  const width = b.length + 1
  const common = new Uint32Array((a.length + 1) * width) // the subsequence's length for each pair of suffixes
  for (let i = a.length - 1; i >= 0; i--) {
    for (let k = b.length - 1; k >= 0; k--) {
      common[i * width + k] = a[i] === b[k] ? (common[(i + 1) * width + k + 1] ?? 0) + 1 : Math.max(common[(i + 1) * width + k] ?? 0, common[i * width + k + 1] ?? 0)
    }
  }
  const out: Part[] = []
  let i = 0
  let k = 0
  while (i < a.length || k < b.length) {
    if (i < a.length && k < b.length && a[i] === b[k]) {
      out.push({ kind: 'same', text: a[i++] ?? '' })
      k++
    } else if (k >= b.length || (i < a.length && (common[(i + 1) * width + k] ?? 0) >= (common[i * width + k + 1] ?? 0))) out.push(removed(a[i++] ?? ''))
    else out.push(added(b[k++] ?? ''))
  }
  return out
}

/** shortened omits the lines that are far from any change. */
function shortened(parts: Part[]): Part[] {
  const near = parts.map((_, i) => parts.slice(Math.max(i - around, 0), i + around + 1).some((p) => p.kind !== 'same'))
  const out: Part[] = []
  parts.forEach((p, i) => {
    if (near[i]) out.push(p)
    else if (out.at(-1)?.kind !== 'skipped') out.push({ kind: 'skipped', text: '…' })
  })
  return out
}
