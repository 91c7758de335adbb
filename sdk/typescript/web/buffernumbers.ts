// The methods of Buffer that read and write numbers, such as readUInt16BE.

export function inRange(name: string, value: unknown, min: number, max: number) {
  if (typeof value !== "number") throw new TypeError(`${name} must be a number`)
  if (!Number.isInteger(value) || value < min || value > max) throw new RangeError(`${name} must be an integer from ${min} to ${max}`)
  return value
}

const viewOf = (bytes: Uint8Array, offset: number, size: number) =>
  new DataView(bytes.buffer, bytes.byteOffset + inRange("offset", offset, 0, bytes.length - size), size)

export const numberMethods: Record<string, unknown> = {}

/** Adds the methods for an integer type. If its size is 0, they take the size as an argument. */
function addInteger(name: string, size: number, signed: boolean, little: boolean) {
  numberMethods[`read${name}`] = function (this: Uint8Array, offset = 0, given?: number) {
    const n = size || inRange("byteLength", given, 1, 6)
    const view = viewOf(this, offset, n)
    if (n === 8) return signed ? view.getBigInt64(0, little) : view.getBigUint64(0, little)
    let value = 0
    for (let i = 0; i < n; i++) value = value * 256 + view.getUint8(little ? n - 1 - i : i)
    return signed && value >= 256 ** n / 2 ? value - 256 ** n : value
  }
  numberMethods[`write${name}`] = function (this: Uint8Array, value: number | bigint, offset = 0, given?: number) {
    const n = size || inRange("byteLength", given, 1, 6)
    const limit = 1n << BigInt(signed ? 8 * n - 1 : 8 * n)
    if (value < (signed ? -limit : 0n) || value > limit - 1n) throw new RangeError(`${value} is out of range for ${name}`)
    const view = viewOf(this, offset, n)
    if (n === 8) view.setBigUint64(0, value as bigint, little)
    else for (let i = 0; i < n; i++) view.setUint8(little ? i : n - 1 - i, Math.floor(Math.trunc(value as number) / 256 ** i))
    return offset + n
  }
}

function addFloat(name: string, bits: 32 | 64, little: boolean) {
  numberMethods[`read${name}`] = function (this: Uint8Array, offset = 0) {
    return viewOf(this, offset, bits / 8)[`getFloat${bits}`](0, little)
  }
  numberMethods[`write${name}`] = function (this: Uint8Array, value: number, offset = 0) {
    viewOf(this, offset, bits / 8)[`setFloat${bits}`](0, value, little)
    return offset + bits / 8
  }
}

for (const order of ["LE", "BE"]) {
  addFloat(`Float${order}`, 32, order === "LE")
  addFloat(`Double${order}`, 64, order === "LE")
  for (const type of ["Int", "UInt", "Uint"]) {
    for (const size of [0, 1, 2, 4, 8]) {
      addInteger(`${size === 8 ? "Big" : ""}${type}${8 * size || ""}${size === 1 ? "" : order}`, size, type === "Int", order === "LE")
    }
  }
}
