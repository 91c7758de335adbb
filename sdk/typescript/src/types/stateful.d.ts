// Stateful functions and workflows, which have an address and exchange messages.

import type { Columns } from "./columns.js"
import type { Context, Declared, EndpointResponse, Handle, Own, StateOf, ValueState } from "./functions.js"

// ---- Stateful functions ----

export interface Address {
  readonly type: string
  readonly id: string
}
/** The encoding and the type name of a message. */
declare class MessageType<T> {
  readonly name: string
  encode(value: T): Uint8Array
  decode(bytes: Uint8Array): T
}

export type { MessageType }
/** A JSON message type. The default name is that of JSON records from topics and from the CLI. */
export function json<T>(name?: string): MessageType<T>
export function text(name?: string): MessageType<string>
export function bytes(name?: string): MessageType<Uint8Array>

declare class Egress<T> {
  private readonly egress: T
}
declare class Http {
  private readonly http: true
}
/** Declares an egress named "namespace/name". The pipeline file maps it to a topic. */
export function egress<T>(name: string, type: MessageType<T>): Egress<T>
/** Declares HTTP requests that the host sends. Handle the answers with `.on(name, …)`. */
export function http(): Http

export interface Request {
  method?: string
  url: string
  headers?: Record<string, string>
  body?: string | Uint8Array
  /** The timeout per attempt, in milliseconds. The default is 10 seconds. */
  timeout?: number
  attempts?: number
}
/** The outcome of a request. Every request gets one after its last attempt. */
export interface Answer {
  readonly status: number
  readonly headers: Record<string, string>
  readonly body: Uint8Array
  /** The payload that was passed with the request. */
  readonly payload: Uint8Array
  /** Why the request failed. It is empty on success. */
  readonly error: string
}

export interface StatefulSpec {
  readonly state?: Columns | ValueState<Columns>
  readonly doc?: string
  readonly [name: string]: unknown
}
type Way<N> =
  N extends Egress<infer T>
    ? { /** The key selects the partition. With an empty key, any partition is used. */ send(key: string, value: T): void }
    : N extends Http
      ? { /** Sends a request. The payload is returned with the response. */ send(request: Request, payload?: Uint8Array): void }
      : N extends Signal<infer T>
        ? { /** Returns the address's next signal. The timeout is in milliseconds. */ wait(timeout?: number): Promise<T> }
        : Handle<N>
export type Mail<S> = Omit<Context<S>, "emit" | "kind"> & { readonly [N in Exclude<keyof S, Own>]: Way<S[N]> } & {
  readonly self: Address
  /** The sender of the message. It is undefined for an external message, such as a topic record. */
  readonly caller: Address | undefined
  send<T>(to: Address, type: MessageType<T>, value: T): void
  /** Sends a message after a delay in milliseconds. It replaces a pending message with the same token. */
  sendAfter<T>(delay: number, to: Address, type: MessageType<T>, value: T, token?: string): void
  /** Cancels the pending message with the token. */
  cancel(token: string): void
  /** Sends to the caller, if there is one. */
  reply<T>(type: MessageType<T>, value: T): void
}
type Requests<S> = { [N in keyof S]: S[N] extends Http ? N : never }[keyof S] & string
export interface Stateful<S> extends Declared<S> {
  /** Handles the messages of one type. An exception rejects the message. */
  on<T>(type: MessageType<T>, handle: (message: T, state: StateOf<S>, out: Mail<S>) => void): this
  /** Handles the answers to requests. */
  on<N extends Requests<S>>(name: N, handle: (answer: Answer, state: StateOf<S>, out: Mail<S>) => void): this
  /** Handles all other message types. Without this handler, they are rejected. */
  onOther(handle: (message: { typename: string; value: Uint8Array | null }, state: StateOf<S>, out: Mail<S>) => void): this
}
/** Declares a stateful function. Each instance has an address ("namespace/name" and an ID) and its own state. */
export function stateful<const S extends StatefulSpec>(type: string, spec?: S): Stateful<S>

// ---- Workflows ----

declare class Signal<T> {
  private readonly signal: T
}
/** Declares that the messages of a type have no handler. They are buffered until a handler awaits them. */
export function signal<T>(type: MessageType<T>): Signal<T>
/** A call was rejected, a timeout expired, or the workflow was canceled. */
export class StepError extends Error {
  readonly code: "failed" | "timeout" | "canceled"
  /** What is known about a canceled call or request. */
  readonly effect?: "not_sent" | "completed" | "unknown"
  /** The response to a canceled request that has completed. */
  readonly response?: EndpointResponse
}
/** Omits the methods whose names a workflow uses for its own declarations. */
type Unshadowed<S, Methods> = string extends keyof S ? Methods : Omit<Methods, keyof S>
interface FlowMethods {
  /** Waits until a time in milliseconds since the epoch, which can be in the past. */
  sleepUntil(time: number | Date): Promise<void>
  /** Sets the message that the address handles next, with the same caller and an empty journal. Return after this call. */
  continueAsNew<T>(type: MessageType<T>, value: T): void
  /** Replaces the handler's progress, which can be up to 64 KiB long. */
  publish<T>(type: MessageType<T>, value: T): void
}
interface ReadOnlyMethods {
  /** Returns the value that the suspended handler has published last, if any. Throws if it has another type name. */
  progress<T>(type: MessageType<T>): T | undefined
}
/** The last argument of a read-only handler. */
export type ReadOnlyFlow<S> = Mail<S> & Unshadowed<S, ReadOnlyMethods>
/** The last argument of a workflow's handler. Its `now` advances with each step. */
export type Flow<S> = Mail<S> & {
  /** Sends a message to any stateful function and returns its first reply. The timeout is in milliseconds. */
  call<T, R>(to: Address, type: MessageType<T>, value: T, reply: MessageType<R>, timeout?: number): Promise<R>
  /** Waits for a number of milliseconds. */
  sleep(duration: number): Promise<void>
} & Unshadowed<S, FlowMethods>
export interface Workflow<S> extends Declared<S> {
  /** Handles the messages of one type. An exception rejects the message. */
  on<T>(type: MessageType<T>, handle: (message: T, state: StateOf<S>, flow: Flow<S>) => void | Promise<void>): this
  /** Like `on`, but the handler also runs while another is suspended. It cannot await, and its state changes are discarded. */
  onReadOnly<T>(type: MessageType<T>, handle: (message: T, state: Readonly<StateOf<S>>, out: ReadOnlyFlow<S>) => void): this
  /** Handles all other message types. Without this handler, they are rejected. */
  onOther(handle: (message: { typename: string; value: Uint8Array | null }, state: StateOf<S>, flow: Flow<S>) => void | Promise<void>): this
}
/**
 * Declares a stateful function whose handlers can await calls, signals, sleeps and endpoints, even for days. Weir can run a
 * handler again from its start after any await, so the handler must be deterministic. Each message is sent once, when
 * the handler is next suspended or returns. State changes apply when it returns.
 */
export function workflow<const S extends StatefulSpec>(type: string, spec?: S): Workflow<S>
