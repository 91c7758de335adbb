// Relates a workflow's steps to its async branches, by following the promises that depend on each step.

/** @typedef {import("./host.js").Host} Host */
/** @typedef {import("./execution.js").Step} Step */

/** The key of a promise's step. */
export const STEP = Symbol("step")
/** The key of the phase in which a promise has lost a race. Earlier losers must be able to compensate for a cancellation. */
export const LOST = Symbol("lost")
/** The key of the combination, such as a race, to which a promise callback reports. */
export const FEEDS = Symbol("feeds")

/** @typedef {Promise<any> & {[STEP]?: Step, [LOST]?: string, [FEEDS]?: {result?: Traced}}} Traced */

/** @param {Host} run @param {Traced} promise @returns {[Traced, boolean][]} */
function dependents(run, promise) {
  const result = promise[FEEDS]?.result
  return result ? [[result, false]] : run.dependents(promise)
}

/**
 * Reports whether a step must complete before the handler ends. It need not if it leads only to losers of races that no
 * other branch awaits, or if it is an unused sleep or signal wait.
 * @param {Host} run @param {Step} step
 */
export function isRequired(run, step) {
  const open = /** @type {[Traced, boolean][]} */ ([[step.promise, false]])
  const seen = new Map()
  for (const [promise, afterLoser] of open) {
    const lost = afterLoser || promise[LOST] === run.execution?.phase
    if (seen.get(promise) === false || seen.get(promise) === lost) continue
    seen.set(promise, lost)
    const next = dependents(run, promise)
    if (!next.length && !lost) return !(step.isWait && promise === step.promise)
    for (const [dependent, awaits] of next) open.push([dependent, lost && !awaits])
  }
  return false
}

/**
 * Returns the steps that unsettled promises are waiting for. A promise that a script settles itself, such as that of a
 * limiter, can be waiting for any required step.
 * @param {Host} run @param {Traced[]} promises @param {Map<number, Step>} pending @returns {Step[]}
 */
export function stepsOf(run, promises, pending) {
  const reached = new Set(promises)
  if (promises.some((promise) => !promise[STEP])) {
    /** @type {Map<Traced, Traced[]>} */
    const sources = new Map(Array.from(pending.values(), (step) => [step.promise, []]))
    for (const promise of sources.keys())
      for (const [dependent] of dependents(run, promise)) {
        if (!sources.has(dependent)) sources.set(dependent, [])
        sources.get(dependent)?.push(promise)
      }
    for (const promise of reached) for (const source of sources.get(promise) ?? []) reached.add(source)
    if (promises.some((promise) => !sources.has(promise)))
      for (const step of pending.values()) if (isRequired(run, step)) reached.add(step.promise)
  }
  return [...reached].flatMap((promise) => promise[STEP] ?? [])
}
