// Functions over rows, with their state, inputs, outputs and timers.

import type { Column, Columns, Of, ScalarName, Told } from "./columns.js"

// ---- State, inputs, outputs and timers ----

export interface Keep {
  /** Expires the state this many milliseconds after its last write. */
  ttl?: number
  /** Whether reads also refresh the TTL. */
  onRead?: boolean
  /** The size limit of one value. The default is 64 KiB, and the maximum is 1 MiB. */
  maxBytes?: number
}

declare class ValueState<C> {
  private readonly value: C
}
declare class MapState<K, V> {
  private readonly key: K
  private readonly value: V
}
declare class ListState<T> {
  private readonly item: T
}
declare class Output<C> {
  private readonly row: C
}
declare class Input<C> {
  private readonly input: C
}
declare class Broadcast<C> {
  private readonly broadcast: C
}
declare class Timer {
  private readonly event: boolean
}
declare class EndpointDeclaration {
  private readonly endpoint: true
}
declare class Config<T> {
  private readonly config: T
}

/** Declares keyed state as a mutable object. A new key starts with 0, "", [] and null. */
export function value<const C extends Columns>(columns: C, keep?: Keep): ValueState<C>
/** Declares a map of any size per key. It stays in the host, and each access reads one entry. */
export function mapOf<const K extends ScalarName, const V extends Column>(key: K, value: V, keep?: Omit<Keep, "maxBytes">): MapState<K, V>
/** Declares a list of any size per key. It stays in the host. */
export function listOf<const T extends Column>(item: T, keep?: Omit<Keep, "maxBytes">): ListState<T>
/** Declares a side output. */
export function output<const C extends Columns>(columns: C): Output<C>
/** Declares another input, with its key if the function is keyed. Handle it with `.on(name, …)`. */
export function input<const C extends Columns>(columns: C, key?: Key<C>): Input<C>
/** Declares a broadcast input. Its rows have no key and write `shared` state. Handle it with `.on(name, …)`. */
export function broadcast<const C extends Columns>(columns: C): Broadcast<C>
/** Declares broadcast state. Handlers of `broadcast` inputs write it, and all other handlers read it. */
export function shared<const K extends ScalarName, const V extends Column>(key: K, value: V): MapState<K, V>
/** Declares a timer that fires when the watermark reaches its time. Handle it with `.on(name, …)`. */
export function eventTimer(): Timer
/** Declares a processing-time timer. */
export function processingTimer(): Timer
/** Declares the operator's `config` in the pipeline file, with its defaults. */
export function config<T extends object>(defaults: T): Config<T>

/**
 * Declares an HTTP API that the pipeline file defines under `endpoints`, with the same name. The handlers of a
 * function with endpoints can be async. They run again from their start when the responses have arrived.
 */
export function endpoint(): EndpointDeclaration

export interface RequestOptions {
  json?: unknown
  body?: string | Uint8Array | { getAll(name: string): string[] } // the last one is a URLSearchParams
  params?: Record<string, string | number | boolean | undefined | readonly (string | number)[]> | Iterable<readonly [string, string]>
  headers?: Record<string, string> | Iterable<readonly [string, string]>
}
/** A server's response. A status such as 404 does not reject the promise. */
export interface EndpointResponse {
  readonly status: number
  /** Whether the status is from 200 to 299. */
  readonly ok: boolean
  /** The headers, by lowercase name. */
  readonly headers: Record<string, string>
  readonly body: Uint8Array
  text(): string
  // biome-ignore lint/suspicious/noExplicitAny: like JSON.parse
  json<T = any>(): T
}
/** A request was invalid or failed in all of its attempts. */
export class EndpointError extends Error {
  /** The response to the last attempt. Its status is 0 if there was none. */
  readonly response: EndpointResponse
}
type Send = (path?: string, options?: RequestOptions) => Promise<EndpointResponse>
/** Sends requests. A path is relative to the endpoint's URL. */
export interface Endpoint extends Readonly<Record<"get" | "post" | "put" | "patch" | "delete", Send>> {
  request(method: string, path?: string, options?: RequestOptions): Promise<EndpointResponse>
}

/** The type of a state in tests. */
export type Stored<N> =
  N extends ValueState<infer C>
    ? Of<C>
    : N extends MapState<infer K, infer V>
      ? Map<Of<K>, Of<V>>
      : N extends ListState<infer T>
        ? Of<T>[]
        : Of<N>
export type { Output }

export interface StoredMap<K, V> extends Iterable<[K, V]> {
  /** Returns a copy. If you modify it, set it again. */
  get(key: K): V | undefined
  has(key: K): boolean
  set(key: K, value: V): this
  delete(key: K): void
  clear(): void
  /** Iterates over the entries in key order, one page at a time. */
  entries(): IterableIterator<[K, V]>
  keys(): IterableIterator<K>
  values(): IterableIterator<V>
}
export interface StoredList<T> extends Iterable<T> {
  push(item: T): void
  clear(): void
}

// ---- Functions ----

type Key<C> = (keyof C & string) | readonly (keyof C & string)[]
/** The type of a handler's key. */
type KeyOf<C, K> = K extends keyof C
  ? Of<C[K]>
  : K extends readonly (keyof C)[]
    ? { -readonly [I in keyof K]: K[I] extends keyof C ? Of<C[K[I]]> : never }
    : unknown
type Own = "in" | "out" | "state" | "changelog" | "doc"

export interface Spec {
  /** The input columns. */
  readonly in: Columns
  /** The output columns. */
  readonly out?: Columns
  /** The state of each key. */
  readonly state?: Columns | ValueState<Columns>
  /** Enables changelogs: `out.kind` is the kind of the input row, and `emit(row, { kind })` sets it for output. */
  readonly changelog?: boolean
  readonly doc?: string
  readonly [name: string]: unknown
}

type StateOf<S> = S extends { readonly state: ValueState<infer C> } ? Of<C> : S extends { readonly state: infer C } ? Of<C> : undefined
type Row<S> = S extends { readonly out: infer C } ? Of<C> : never
/** A handler returns one row or nothing. Use `out.emit` for any number of rows. */
type Result<S> = Row<S> | null | undefined | void
/** Whether a function has endpoints. */
export type Awaits<S> = [Extract<S[keyof S], EndpointDeclaration>] extends [never] ? false : true
type AwaitableResult<S> = Result<S> | (Awaits<S> extends true ? Promise<Result<S>> : never)

export type Kind = "insert" | "update_before" | "update_after" | "delete"
export interface EmitOptions {
  /** The row's event time. The default is the time of the current row or timer. */
  at?: number
  kind?: Kind
}

export interface Context<S, K = unknown> {
  emit(row: Row<S>, options?: EmitOptions): void
  /** The event time of the row or timer. All times are in milliseconds since 1970. */
  readonly time: number | null
  /** The current watermark. It is null before the first watermark and at the end of the input. */
  readonly watermark: number | null
  /** The processing time, which is constant during a call. */
  readonly now: number
  /** The key: the value of its column, or an array for several columns. */
  readonly key: K
  /** The pipeline's attempt number, starting at 1. */
  readonly attempt: number
  readonly kind: Kind
  /** Returns a number from 0 to 1. A retried call gets the same numbers. */
  random(): number
  /** Clears all state of the key. */
  forget(): void
}

type Handle<N> =
  N extends ValueState<infer C>
    ? Of<C>
    : N extends MapState<infer K, infer V>
      ? StoredMap<Of<K>, Of<V>>
      : N extends ListState<infer T>
        ? StoredList<Of<T>>
        : N extends Output<infer C>
          ? { emit(row: Of<C>, options?: EmitOptions): void }
          : N extends Timer
            ? { /** A repeated time fires only once. */ set(at: number): void; delete(at: number): void }
            : N extends Config<infer T>
              ? Readonly<T>
              : N extends EndpointDeclaration
                ? Endpoint
                : never
/** The last argument of a handler: its context, and everything that the function declares, by name. */
export type Out<S, K = unknown> = Context<S, K> & { readonly [N in Exclude<keyof S, Own>]: Handle<S[N]> }

type Ports<S> = { [N in keyof S]: S[N] extends Input<unknown> | Broadcast<unknown> | Timer ? N : never }[keyof S] & string
type Event<N> = N extends Input<infer C> | Broadcast<infer C> ? Of<C> : number

export interface Declared<S> {
  readonly spec?: S
}
export interface Stateless<S> extends Declared<S> {
  /** Handles another input. */
  on<N extends Ports<S>>(name: N, handle: (row: Event<S[N]>, out: Out<S>) => AwaitableResult<S>): this
}
export interface Keyed<S, K = unknown> extends Declared<S> {
  /** Handles another input or a timer. The handler receives the row or the timer's time. */
  on<N extends Ports<S>>(
    name: N,
    handle: (event: Event<S[N]>, state: S[N] extends Broadcast<unknown> ? undefined : StateOf<S>, out: Out<S, K>) => AwaitableResult<S>,
  ): this
}

/** The last argument of a handler whose rows are declared as TypeScript types. */
export interface Plain<Out> extends Omit<Context<unknown>, "emit"> {
  emit(row: Out, options?: EmitOptions): void
}
/** Declares a function without a key. For each row, it returns one row or nothing. */
export function map<const S extends Spec>(spec: S, handle: (row: Of<S["in"]>, out: Out<S>) => AwaitableResult<S>): Stateless<S>
/** Declares a function without a key, whose rows are TypeScript types. See `keyed`. */
export function map<In extends object, Out extends object>(
  handle: (row: In, out: Plain<Out>) => Out | null | undefined | void,
): Declared<{ readonly in: Told<In>; readonly out: Told<Out> }>
/** Declares a scalar function for SQL. If an argument is NULL and its type is not nullable, the result is NULL. */
export function scalar<const Takes extends readonly Column[], const Gives extends Column>(
  takes: Takes,
  gives: Gives,
  call: (...values: { -readonly [I in keyof Takes]: Of<Takes[I]> }) => Of<Gives>,
): Stateless<{ readonly in: Arguments<Takes>; readonly out: { readonly value: Gives } }>
/** Declares a scalar function that awaits endpoints, which it receives after its arguments. */
export function scalar<const Takes extends readonly Column[], const Gives extends Column, E extends Record<string, EndpointDeclaration>>(
  takes: Takes,
  gives: Gives,
  endpoints: E,
  call: (...values: [...{ -readonly [I in keyof Takes]: Of<Takes[I]> }, Record<keyof E, Endpoint>]) => Promise<Of<Gives>>,
): Stateless<{ readonly in: Arguments<Takes>; readonly out: { readonly value: Gives } } & E>
/** The input of a scalar function, whose columns are arg0, arg1 and so on. */
type Arguments<Takes extends readonly Column[]> = { readonly [I in keyof Takes & `${number}` as `arg${I}`]: Takes[I] }
/** Declares a function that keeps the rows for which the predicate is true. */
export function filter<const S extends Spec>(spec: S, handle: (row: Of<S["in"]>, out: Out<S>) => boolean): Stateless<S & { out: S["in"] }>
/** Declares a function that keeps the rows for which the predicate is true. */
export function filter<In extends object>(handle: (row: In) => boolean): Declared<{ readonly in: Told<In>; readonly out: Told<In> }>
/** Declares a keyed function with state and timers. */
export function keyed<const S extends Spec, const K extends Key<S["in"]> = Key<S["in"]>>(
  key: K,
  spec: S,
  handle: (row: Of<S["in"]>, state: StateOf<S>, out: Out<S, KeyOf<S["in"], K>>) => AwaitableResult<S>,
): Keyed<S, KeyOf<S["in"], K>>

/**
 * Declares a keyed function whose rows are interfaces or object types in the same file. Weir reads them when it
 * bundles the script. A number is a float64 unless its type is `int64`, `timestamp` or similar. Without `Out`, the
 * output columns are those that the handler returns for an empty row.
 */
export function keyed<In extends object, State extends object, Out extends object = Record<string, unknown>>(
  key: Key<In>,
  handle: (row: In, state: State, out: Plain<Out>) => Out | null | undefined | void,
): Declared<{ readonly in: Told<In>; readonly state: Told<State>; readonly out: Told<Out> }>

interface Arrays {
  float64: Float64Array
  float32: Float32Array
  int64: Float64Array
  timestamp: Float64Array
  date32: Float64Array
  bigint: BigInt64Array
  int32: Int32Array
  int16: Int16Array
  int8: Int8Array
}
type ColumnOf<C> = C extends keyof Arrays ? Arrays[C] : Of<C>[]
type GivenColumn<C> = ArrayLike<Of<C>> & object
/**
 * Declares a vectorized function. Non-nullable numeric columns arrive as typed arrays, and all others as arrays.
 * Return a column of the same length for each column of `out`. The input is valid until the function returns.
 */
export function columns<const S extends { readonly in: Columns; readonly out: Columns; readonly [name: string]: unknown }>(
  spec: S,
  handle: (
    columns: { readonly [N in keyof S["in"]]: ColumnOf<S["in"][N]> },
    rows: number,
    out: Omit<Out<S>, "emit">,
  ) => { readonly [N in keyof S["out"]]: GivenColumn<S["out"][N]> },
): Declared<S>

/**
 * Declares an aggregate function for SQL. Weir stores only each group's state, which starts like keyed state.
 * Without `remove`, the input must be append-only. Session windows require `merge`.
 */
export function aggregate<const A extends Columns, const R extends Column, const S extends Columns>(spec: {
  /** The arguments. */
  readonly takes: A
  readonly gives: R
  readonly state: S
  readonly doc?: string
  /** Adds the arguments of one row. */
  add(state: Of<S>, row: Of<A>): void
  remove?(state: Of<S>, row: Of<A>): void
  merge?(state: Of<S>, part: Of<S>): void
  result(state: Of<S>): Of<R>
}): Declared<unknown>

// For the other declaration files only. index.d.ts lists the public names.
export type { Handle, Own, StateOf, ValueState }
