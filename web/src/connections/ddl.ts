import { literal, quoted, type Column } from '../sql/columns'

/** Connection contains the fields of the form, except for the password. */
export interface Connection {
  connector: 'kafka' | 'postgres' | 'mysql'
  /** Kafka's bootstrap brokers, or a database server as host[:port]. */
  address: string
  database: string
  /** The Kafka topic or the database table. */
  object: string
  /** Kafka's security protocol, or a database's TLS mode. */
  security: string
  mechanism: string
  username: string
  /** The name of the secret that stores the password; empty if there is no password. */
  secret: string
}

export type Options = Record<string, string>

export interface Schema {
  columns: Column[]
  key: string[]
}

const server = /^([\w.-]+|\[[\da-f:.]+\])(:\d{1,5})?$/i

export const usesCredentials = (c: Connection) => c.connector !== 'kafka' || c.security.startsWith('SASL')

/** optionsOf returns the WITH options of a connection. It throws if a field would be interpreted as more than plain text. */
export function optionsOf(c: Connection): Options {
  const kafka = c.connector === 'kafka'
  const servers = (kafka ? c.address.split(',') : [c.address]).map((s) => s.trim())
  // The message omits the value, which could be a URL with a password.
  if (!servers.every((s) => server.test(s))) throw new Error(kafka ? 'Invalid brokers: expected host:port, separated by commas.' : 'Invalid server: expected host or host:port.')
  if ([c.object, c.username].some((text) => text.includes('${secret:'))) throw new Error('Only the password can reference a secret.')
  if (!/^[\w-]*$/.test(c.secret)) throw new Error('Invalid secret name: use letters, digits, _ and -.')
  const credentials = usesCredentials(c) && { ...(c.username && { username: c.username }), ...(c.secret && { password: `\${secret:${c.secret}}` }) }
  if (!kafka) return { connector: c.connector, url: `${c.connector}://${servers.join()}/${encodeURIComponent(c.database)}`, table: c.object, ...(c.security !== 'default' && { sslmode: c.security }), ...credentials }
  return { connector: 'kafka', brokers: servers.join(), topic: c.object, ...(c.security !== 'PLAINTEXT' && { security: c.security }), ...(credentials && { mechanism: c.mechanism, ...credentials }) }
}

/** createTable returns a CREATE TABLE statement. Without a schema, the server infers the columns. */
export function createTable(name: string, options: Options, schema?: Schema): string {
  const elements = schema?.columns.map((c) => `${quoted(c.name)} ${c.type}`) ?? []
  if (schema?.key.length) elements.push(`PRIMARY KEY (${schema.key.map(quoted).join(', ')}) NOT ENFORCED`)
  const list = (items: string[]) => `(\n  ${items.join(',\n  ')}\n)`
  return `CREATE TABLE ${quoted(name)} ${schema ? `${list(elements)} ` : ''}WITH ${list(Object.entries(options).map(([k, v]) => `${literal(k)} = ${literal(v)}`))};`
}

/** defaultName derives a table name from the name of a topic or table. */
export function defaultName(object: string): string {
  return object.replaceAll(/\W+/g, '_').replace(/^[\d_]+|_+$/g, '') || 'source'
}
