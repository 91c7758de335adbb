/**
 * The promise of a signal wait, or a promise that is derived from one. The wait is withdrawn when its last consumer loses a
 * race, and restarts when it gets another. Because this is a subclass, `await` also calls `then`.
 * @extends {Promise<any>}
 */
export class Withdrawable extends Promise {
  /** @type {Withdrawable[]} */
  sources = []
  consumers = 0
  active = false
  /** @type {((active: boolean) => void) | undefined} starts or withdraws the wait */
  onToggle

  /** @param {((value: any) => any) | null} [fulfilled] @param {((error: any) => any) | null} [rejected] @returns {Promise<any>} */
  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  then(fulfilled, rejected) {
    const derived = /** @type {Withdrawable} */ (super.then(fulfilled, rejected))
    derived.sources = [this]
    derived.setActive(Boolean(fulfilled)) // catch() alone does not consume the signal
    return derived
  }

  /** @param {boolean} active */
  setActive(active) {
    if (active === this.active) return
    this.active = active
    this.onToggle?.(active)
    for (const source of this.sources) {
      source.consumers += active ? 1 : -1
      source.setActive(source.consumers > 0)
    }
  }
}
