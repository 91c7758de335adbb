import { useEffect, useRef, useState, type RefObject } from 'react'

/** rowHeight is the height of a row in a long list. */
export const rowHeight = 37
const step = 20 // the number of rows to scroll before the rendered range changes
const around = 30 // extra rows above and below the visible ones

export interface Shown {
  from: number
  to: number
  body: RefObject<HTMLTableSectionElement | null>
}

/** rowsAt returns the range of rows to render if the list starts `above` pixels above the top of the window. */
export function rowsAt(above: number, windowHeight: number, length: number): { from: number; to: number } {
  const first = Math.floor(Math.max(above, 0) / rowHeight / step) * step
  const seen = Math.ceil(windowHeight / rowHeight) + step
  return { from: Math.min(Math.max(first - around, 0), length), to: Math.min(first + seen + around, length) }
}

/** useShown renders only the rows of a long list that are near the viewport. */
export function useShown(length: number): Shown {
  const body = useRef<HTMLTableSectionElement>(null)
  const [range, setRange] = useState(() => rowsAt(0, window.innerHeight, length))
  useEffect(() => {
    const look = () => {
      const next = rowsAt(-(body.current?.getBoundingClientRect().top ?? 0), window.innerHeight, length)
      setRange((old) => (old.from === next.from && old.to === next.to ? old : next))
    }
    look()
    window.addEventListener('scroll', look, { passive: true })
    window.addEventListener('resize', look)
    return () => {
      window.removeEventListener('scroll', look)
      window.removeEventListener('resize', look)
    }
  }, [length])
  return { ...range, body }
}
