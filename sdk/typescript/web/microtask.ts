import { define } from "./unsupported.ts"

define(globalThis, { queueMicrotask: (callback: () => void) => void Promise.resolve().then(() => callback()) })
