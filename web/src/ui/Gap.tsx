import { rowHeight } from './useShown'

/** Gap is a spacer for the rows of a long list that are not rendered. */
export function Gap({ rows }: { rows: number }) {
  return rows > 0 ? <tr aria-hidden="true" style={{ height: rows * rowHeight }} /> : null
}
