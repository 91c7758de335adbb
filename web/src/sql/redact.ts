const gap = String.raw`(?:\s|/\*(?:[^*]|\*(?!/))*\*/|--[^\n]*\n)*`
// Matches 'key' = 'value', also in comments, with double quotes, and if the closing quote has not been typed yet.
const option = new RegExp(String.raw`(['"]([\w.-]+)['"]${gap}=${gap}['"])((?<=')(?:[^']|'')*|(?<=")[^"]*)`, 'g')
const secretKey = /password|passphrase|secret|token$|jaas|credential|authorization|headers|user-info|(api|private|certificate|keystore)[._-]?key$/i
const reference = /^\$\{secret:[\w-]+\}$/
const inUrl = /(:\/\/[^\s/:@']*:(?!\d+[/?#])|[?&;]password=)(?:(?<=:)[^\s']*(?=@)|(?<==)(?:[^&;']|'')*)/gi

/** mask replaces a password. The console does not run a script that contains it, because the script would mean something else. */
export const mask = '<password-removed>'

/** redacted masks the passwords in a script, so that the browser does not store them. References to secrets are kept. */
export function redacted(sql: string): string {
  return sql
    .replace(option, (whole, before: string, key: string, value: string) => (secretKey.test(key) && !reference.test(value) ? before + mask : whole))
    .replace(inUrl, (whole, before: string) => (reference.test(whole.slice(before.length)) ? whole : before + mask))
}
