import { define } from "./unsupported.ts"

define(globalThis, { self: globalThis })
