// The host interface, implemented by base/bridge.c in the sandbox, by serve/host.js in a process, and by a harness in a test.

/**
 * Outputs, timers and states are identified by their indexes in the function's lists.
 * @typedef {object} Host
 * @property {(output: number) => (row: any, options?: any) => void} emit
 * @property {(what: number) => any} fact
 * @property {() => number} random
 * @property {(timer: number, at: number, set: boolean) => void} timer
 * @property {(state: number) => any} value
 * @property {(state: number, key: any) => any} get
 * @property {(state: number, key: any, value: any) => void} put undefined removes the entry
 * @property {(state: number, value: any) => void} append
 * @property {(state: number) => void} clear
 * @property {(state: number) => IterableIterator<any>} scan
 * @property {(encoded: Uint8Array) => Uint8Array | undefined} request returns the response, if it has arrived
 * @property {(encoded: string | Uint8Array) => void} issue is like request for a step of a workflow
 * @property {() => any} next returns the head of the next completion with its `body`, or undefined
 * @property {((() => void) | undefined)[]} round delivers each response of the current round; undefined if one is missing
 * @property {import("./execution.js").Execution} [execution] of the workflow's handler that is running
 * @property {(promise: Promise<any>) => number} settledAt increases with each promise that settles; 0 if it is pending
 * @property {(promise: Promise<any>) => [Promise<any>, boolean][]} dependents the promises that directly wait for a pending
 * one, each with whether it belongs to an async function that uses `await`
 * @property {(request: Uint8Array) => Uint8Array} predict returns a new array
 * @property {(model: Uint8Array, row: unknown) => number[] | Uint8Array | undefined} [predictNumbers] is a shortcut for an array of
 *   numbers, and returns undefined for other rows. It returns the response's numbers, or the response if it has another type
 * @property {(level: number, text: string) => void} log
 * @property {(kind: number, name: string, value: number) => void} metric
 * @property {(name: string) => Uint8Array} asset
 */

/** The arguments of fact(). */
export const TIME = 0,
  WATERMARK = 1,
  CLOCK = 2,
  ATTEMPT = 3,
  KEY = 4,
  KIND = 5
export const DEBUG = 0,
  INFO = 1,
  WARNING = 2,
  ERROR = 3
export const GAUGE = 1

/** @type {Host | undefined} */
let current

/** @returns {Host} */
export function host() {
  if (!current) throw new Error("this is available only in a running function; in a test, use the harness from weir/testing")
  return current
}

/** @param {Host | undefined} next @returns {Host | undefined} the previous host */
export function setHost(next) {
  const before = current
  current = next
  return before
}
