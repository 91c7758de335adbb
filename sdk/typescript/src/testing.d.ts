import type { Address, Awaits, Declared, MessageType, Of, Output, Stored } from "./index.js"

export interface Options {
  /** The event-time column. */
  time?: string
  /** The watermark delay in milliseconds. Without it, only advance() moves the watermark. */
  lateness?: number
  /** The operator's configuration. */
  config?: object
  /** Collects failed rows in deadLetters instead of throwing. */
  keepGoing?: boolean
  /** Answers the requests to each endpoint. */
  endpoints?: Record<string, (request: Request) => Reply>
}

/** A request that a handler has issued to an endpoint. */
export interface Request {
  endpoint: string
  method: string
  path: string
  headers: Record<string, string>
  body: Uint8Array
  // biome-ignore lint/suspicious/noExplicitAny: like JSON.parse
  json<T = any>(): T
}
/** A response. The default status is 200, and `error` stands for a request that failed in all of its attempts. */
export interface Reply {
  status?: number
  headers?: Record<string, string>
  json?: unknown
  body?: string | Uint8Array
  error?: string
  /** Leaves a workflow's request without a response. */
  pending?: boolean
}
/** A step of a function with endpoints must be awaited. */
type Done<S> = Awaits<S> extends true ? Promise<void> : void

type In<S> = S extends { readonly in: infer C } ? Of<C> : never
type Rows<S> = S extends { readonly out: infer C } ? Of<C> : never

/** Runs one function with all of its keys, in virtual time. */
export interface Harness<S> {
  readonly watermark: number | null
  readonly clock: number
  readonly deadLetters: { row: unknown; error: unknown }[]
  readonly logs: string[]
  readonly metrics: Record<string, number>
  /** The requests to endpoints so far. */
  readonly requests: Request[]
  /** Sends rows to the main input. */
  send(...rows: In<S>[]): Done<S>
  /** Sends rows to another input. */
  sendTo(input: string, ...rows: object[]): Done<S>
  /** Advances event time and fires the timers that are due. */
  advance(to: number): Done<S>
  /** Advances the clock by milliseconds and fires the timers that are due. */
  advanceClock(by: number): Done<S>
  /** Ends the input and fires all event-time timers. */
  finish(): Done<S>
  /** Returns the rows of the main output. */
  rows(): Rows<S>[]
  /** Returns the rows of a side output. */
  rows<N extends keyof S>(output: N): (S[N] extends Output<infer C> ? Of<C> : never)[]
  /** Returns the state of a key, or undefined. For `shared` state, pass no key. */
  state<N extends keyof S>(name: N, key?: unknown): Stored<S[N]> | undefined
}

/**
 * Runs a function in the test's process, so breakpoints work. The harness handles some rows twice, and fails if the
 * results differ because the function keeps data outside of its state. WEIR_SEED selects those rows.
 */
export function harness<S>(f: Declared<S>, options?: Options): Harness<S>

/** Runs stateful functions that exchange messages. */
export interface Application<Result = void> {
  /** Delivers an external message and all messages that result from it. */
  deliver<T>(to: Address, type: MessageType<T>, value: T): Result
  /** Advances the clock by milliseconds, through the delayed messages, sleeps and timeouts that are due. */
  advance(by: number): Result
  /** Returns the values that were sent to an egress. */
  egress<T>(name: string, type: MessageType<T>): { key: string; value: T }[]
  /** The replies to external callers. */
  readonly replies: { from: Address; typename: string; value: Uint8Array | null }[]
  /** The pending HTTP requests. */
  readonly requests: { to: Address; name: string; method: string; url: string; body: Uint8Array | null; payload: Uint8Array | null }[]
  /** Answers the oldest pending request. */
  answer(status: number, body?: string): Result
  state(of: Address, name?: string): unknown
}
/**
 * An application with workflows, whose steps must be awaited. An exception in a handler reaches the test, unless the
 * message is a call from a workflow, which then receives a StepError.
 */
export interface WorkflowApplication extends Application<Promise<void>> {
  /** Add a function for each endpoint that answers its requests. */
  readonly endpoints: Record<string, (request: Request) => Reply>
  /** The signals that would become dead letters. */
  readonly invalidSignals: { to: Address; reason: string }[]
  /** Describes the pending steps of an address: "sleep", "signal TYPENAME", "call to ADDRESS" or "request to ENDPOINT". */
  awaiting(of: Address): string[]
  /** Cancels the suspended handler of an address, like `weir function workflow cancel`. */
  cancel(of: Address): Promise<void>
}
export function application<F extends Declared<unknown>[]>(
  ...functions: F
): [Extract<F[number], { onReadOnly: unknown }>] extends [never] ? Application : WorkflowApplication
