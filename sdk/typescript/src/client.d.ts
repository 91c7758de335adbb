// A client for applications: publish and read records, run SQL, and look up or follow materialized views.

/** A JSON value. A number that a `number` cannot hold exactly is a `bigint` if it is an integer, and otherwise a string. */
export type Value = null | boolean | number | bigint | string | Value[] | { [name: string]: Value }
export type Row = { [column: string]: Value }
export type Scalar = null | boolean | number | bigint | string | Date
/** The value of a key column, or one value per column. */
export type Key = Scalar | readonly Scalar[]

/** The value is stored as JSON, except that a `Uint8Array` is stored unchanged and `null` is a tombstone. */
export interface NewRecord<T = unknown> {
  value: T | Uint8Array | null
  key?: string | Uint8Array
  headers?: { [name: string]: string }
  time?: Date
}

export interface StoredRecord<T = Value> extends NewRecord<T> {
  partition: number
  sequence: number
  /** Resumes the read after this record. */
  cursor: string
  /** Why the stored message cannot be decoded. */
  damage?: string
}

export interface Column {
  name: string
  type: string
}

export interface Result<R = Row> {
  columns: Column[]
  rows: R[]
  notes?: string[]
  /** The number of input records that could not be decoded, and the first error. */
  skipped?: number
  reason?: string
}

export interface View {
  name: string
  pipeline: string
  columns: Column[]
  key: string[]
}

export interface ViewEvent<R = Row> {
  /** A snapshot begins: discard all rows before you apply the changes. */
  snapshot?: View
  changes: { op: "insert" | "update_before" | "update_after" | "delete"; row: R }[]
  /** Resumes the subscription after this event. */
  cursor: string
  /** After this event, your rows equal the view at a committed checkpoint. */
  consistent: boolean
}

export interface ClientOptions {
  /** The default is `http://127.0.0.1:7070`. */
  url?: string
  /** A function is called for the first request, and again when its token has expired. Subscriptions then resume. */
  token?: string | (() => string | Promise<string>)
  namespace?: string
  /** How long an interrupted stream is retried, in milliseconds. The default is five minutes. */
  reconnectFor?: number
}

/** A short-lived token that can only look up and subscribe to the rows that it is bound to. */
export interface Session {
  token: string
  expires: Date
}

export interface SessionOptions extends CallOptions {
  /** The default is all views of the application token. */
  views?: readonly string[]
  /** In milliseconds. The default is 15 minutes. */
  ttl?: number
}

export interface SubscribeOptions extends CallOptions {
  keys?: readonly Key[]
  /** Instead of keys: the values of leading key columns. */
  prefix?: Key
  cursor?: string
}

export interface CallOptions {
  signal?: AbortSignal
}

export interface ReadOptions extends CallOptions {
  /** Waits until the views reflect these results of `write`, separated by commas, or all stored records ("now"). */
  after?: string
}

export interface PublishOptions extends CallOptions {
  /** Repeating a call with the same idempotency key stores no record twice. */
  idempotencyKey?: string
}

/** An error response. */
export class WeirError extends Error {
  /** A Connect error code, such as `not_found`. */
  readonly code: string
  readonly hint: string
}

export interface StartOptions extends PublishOptions {
  typename?: string
  /** In milliseconds. */
  delay?: number
  at?: Date
  cron?: string
  timeZone?: string
  /** Starts again if the previous workflow with this ID has ended. */
  reuse?: boolean
}

/** A workflow as of the latest checkpoint. Values that are neither JSON nor text are a Uint8Array. */
export interface WorkflowStatus<R = Value> {
  state: "scheduled" | "running" | "paused" | "completed" | "failed" | "canceled" | "terminated"
  ended: boolean
  awaiting?: string
  error?: string
  progress?: Value | Uint8Array
  result?: R
  nextStart?: Date
}

/** The result of a workflow that has failed, or was canceled or terminated. */
export class WorkflowError extends WeirError {
  readonly status: WorkflowStatus
}

/** One workflow ID. Values are sent as JSON, except that a Uint8Array is sent unchanged. */
export interface WorkflowHandle<R = Value> {
  /** Starts the workflow. Returns false if its ID already exists. */
  start(value: unknown, options?: StartOptions): Promise<boolean>
  /** Stores a signal, which is buffered until the workflow awaits it. */
  signal(typename: string, value: unknown, options?: PublishOptions): Promise<void>
  /** Requests the cancellation. With `force`, the workflow cannot compensate. */
  cancel(options?: CallOptions & { force?: boolean }): Promise<void>
  status(options?: CallOptions): Promise<WorkflowStatus<R>>
  /** Waits for the workflow, even while it is paused, and returns its reply. */
  result(options?: CallOptions): Promise<R>
}

export class Client {
  constructor(options?: ClientOptions)
  /** Stores one record, or up to 10,000. Records with the same key stay in order. */
  publish(topic: string, records: NewRecord | readonly NewRecord[], options?: PublishOptions): Promise<void>
  /** Is like `publish`, but returns the position of the records. Pass it to a read as `after`. */
  write(topic: string, records: NewRecord | readonly NewRecord[], options?: PublishOptions): Promise<string>
  /** Reads a topic from `"start"`, `"end"`, a sequence number or a cursor. With `follow`, it waits for new records. */
  read<T = Value>(topic: string, options?: CallOptions & { from?: string | number; follow?: boolean }): AsyncGenerator<StoredRecord<T>>
  /** Runs a query. The parameters are the values of `$1`, `$2`, ... */
  sql<R = Row>(query: string, parameters?: readonly Key[], options?: ReadOptions): Promise<Result<R>>
  /** Lists the materialized views. */
  views(options?: CallOptions): Promise<View[]>
  /** Returns the row of a view that has a key. */
  lookup<R = Row>(view: string, key: Key, options?: ReadOptions): Promise<R | undefined>
  /** Returns the rows of up to 1,000 keys, from one checkpoint. */
  lookupMany<R = Row>(view: string, keys: readonly Key[], options?: ReadOptions): Promise<R[]>
  /** Returns the rows whose leading key columns have the given values. With a session token, omit them for its own rows. */
  lookupPrefix<R = Row>(view: string, prefix?: Key, options?: ReadOptions): Promise<R[]>
  /** Yields a snapshot of a view, or of some of its keys, and then the committed changes. It reconnects by itself. */
  subscribe<R = Row>(view: string, options?: SubscribeOptions): AsyncGenerator<ViewEvent<R>>
  /** Creates a session token that is bound to the values of leading key columns. Requires an application token. */
  createSession(binding: { [column: string]: NonNullable<Scalar> }, options?: SessionOptions): Promise<Session>
  /** Exchanges an OpenID Connect ID token for a session of the application token with the ID `tokenId`. */
  exchangeIdToken(tokenId: string, idToken: string, options?: CallOptions): Promise<Session>
  /** Calls a stateful function with a JSON value. A reply of another type than `io.weir/json` is a Uint8Array. */
  call<R = Value>(type: string, id: string, value: unknown, options?: PublishOptions & { committed?: boolean }): Promise<R | undefined>
  /** Returns the handle of a workflow, which need not exist yet. */
  workflow<R = Value>(type: string, id: string): WorkflowHandle<R>
}
