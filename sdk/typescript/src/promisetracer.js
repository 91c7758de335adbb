// Observes the promises of a workflow's handler in Node.js. The sandbox reads the same information from its engine.
import { promiseHooks } from "node:v8"

/** @typedef {Promise<any>} AnyPromise */

/** @param {unknown} callback */
const isResolver = (callback) => typeof callback === "function" && !callback.name && `${callback}`.includes("[native code]")

/** The hooks are global, so only one handler can run at a time. @type {Promise<unknown>} */
let queue = Promise.resolve()

export class PromiseTracer {
  /** @type {WeakMap<AnyPromise, [AnyPromise, boolean][]>} */
  dependents = new WeakMap()
  /** @type {WeakMap<AnyPromise, number>} */
  settledAt = new WeakMap()
  /** @type {Map<AnyPromise, unknown>} the reasons of rejected promises that have no callback */
  unhandled = new Map()
  settled = 0
  inMethod = false
  /** @type {AnyPromise | undefined} the promise of the current microtask, until that creates another */
  job
  /** @type {AnyPromise | undefined} the promise in which the last `await` has wrapped its operand */
  wrapper

  /** @template T @param {() => Promise<T>} body @returns {Promise<T>} */
  trace(body) {
    const result = queue.then(async () => {
      await new Promise((resolve) => setImmediate(resolve)) // the test's own promise callbacks run first
      const stops = [this.hookPromises(), this.wrapMethods(), this.collectRejections()]
      try {
        return await body()
      } finally {
        for (const stop of stops) stop()
      }
    })
    queue = result.catch(() => {})
    return result
  }

  /** @param {AnyPromise} promise @param {AnyPromise} dependent @param {boolean} awaits */
  connect(promise, dependent, awaits) {
    if (!this.dependents.has(promise)) this.dependents.set(promise, [])
    this.dependents.get(promise)?.push([dependent, awaits])
  }

  /**
   * V8 reveals the promise of an async function only as the parent of an await's wrapper. It creates a wrapper only if the
   * operand's constructor is not Promise, so that property is hidden.
   */
  hookPromises() {
    return promiseHooks.createHook({
      init: (promise, parent) => {
        this.job = undefined
        if (promise.constructor === Promise) Object.defineProperty(promise, "constructor", { value: undefined, configurable: true })
        if (this.inMethod || !parent || parent === this.wrapper) return
        this.wrapper = promise
        this.connect(promise, parent, true)
      },
      before: (promise) => {
        this.job = promise
      },
      settled: (promise) => this.settledAt.set(promise, ++this.settled), // also called when it adopts another promise
    })
  }

  wrapMethods() {
    const native = Object.getOwnPropertyDescriptors(Promise.prototype),
      tracer = this
    Object.assign(Promise.prototype, {
      /** @this {AnyPromise} @param {any} fulfilled @param {any} rejected */
      // biome-ignore lint/suspicious/noThenProperty: this is a promise
      then(fulfilled, rejected) {
        const adopter = isResolver(fulfilled) && isResolver(rejected) ? tracer.job : undefined
        tracer.inMethod = true
        const derived = /** @type {AnyPromise} */ (native.then.value?.call(this, fulfilled, rejected))
        tracer.inMethod = false
        if (adopter) tracer.settledAt.delete(adopter)
        tracer.connect(this, adopter ?? derived, false)
        return derived
      },
      /** @this {AnyPromise} @param {any} callback */
      finally(callback) {
        tracer.job = undefined // its callbacks look like those with which a promise adopts another
        return native.finally.value?.call(this, callback)
      },
    })
    return () => Object.defineProperties(Promise.prototype, native)
  }

  /** A step can fail long before the handler awaits it, which the test runner would report. */
  collectRejections() {
    const others = process.listeners("unhandledRejection")
    /** @param {unknown} reason @param {AnyPromise} promise */
    const add = (reason, promise) => this.unhandled.set(promise, reason)
    /** @param {AnyPromise} promise */
    const remove = (promise) => this.unhandled.delete(promise)
    process.removeAllListeners("unhandledRejection").on("unhandledRejection", add).on("rejectionHandled", remove)
    return () => {
      process.off("unhandledRejection", add).off("rejectionHandled", remove)
      for (const listener of others) process.on("unhandledRejection", listener)
    }
  }
}
