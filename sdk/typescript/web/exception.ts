import { define } from "./unsupported.ts"

export class DOMException extends Error {
  constructor(message = "", name = "Error") {
    super(message)
    define(this, { name })
  }
}

define(globalThis, { DOMException })
