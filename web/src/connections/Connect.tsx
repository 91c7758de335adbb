import { useMutation } from '@tanstack/react-query'
import { useRef, useState, type InputHTMLAttributes } from 'react'
import { secrets } from '../api/more'
import { problemOf } from '../api/problem'
import { useFilter, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { Chips } from '../ui/Chips'
import { ProblemBox } from '../ui/view'
import { defaultName, optionsOf, usesCredentials, type Connection } from './ddl'
import { probe } from './probe'
import { TestResult } from './TestResult'

const systems: { value: Connection['connector']; name: string; port: number }[] = [
  { value: 'kafka', name: 'Kafka', port: 9092 },
  { value: 'postgres', name: 'PostgreSQL', port: 5432 },
  { value: 'mysql', name: 'MySQL', port: 3306 },
]
const protocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL']
const mechanisms = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']
const tlsModes = ['default', 'verify-full', 'require', 'prefer', 'disable']

/** Connect tests a connection to Kafka or a database, previews its rows and writes the CREATE TABLE statement. */
export default function Connect() {
  const namespace = useNamespace()
  useTitle('Connect a source', namespace)
  const [wanted, choose] = useFilter('system', 'kafka')
  const system = systems.find((s) => s.value === wanted) ?? systems[0]!
  return (
    <>
      <div className="head">
        <h1>Connect a source</h1>
        <span className="dim">The Weir server makes the connection, not your browser</span>
      </div>
      <Chips label="System" chips={systems} chosen={system.value} choose={choose} />
      <Form key={`${namespace} ${system.value}`} namespace={namespace} connector={system.value} port={system.port} />
    </>
  )
}

function Form({ namespace, connector, port }: { namespace: string; connector: Connection['connector']; port: number }) {
  const kafka = connector === 'kafka'
  const [fields, setFields] = useState({ address: '', database: '', object: '', security: kafka ? 'PLAINTEXT' : 'default', mechanism: 'PLAIN', username: '', password: '', secret: '' })
  const defaultSecret = `${defaultName(fields.object).slice(0, 40)}_password`
  const authenticates = usesCredentials({ ...fields, connector })
  // The secrets that this form has created and that no table uses yet. It never overwrites any other secret.
  const ownSecrets = useRef(new Set<string>())
  const test = useMutation({
    mutationFn: async () => {
      const { password, ...rest } = fields
      const stores = authenticates && password !== ''
      const secret = fields.secret || (stores ? defaultSecret : '')
      const options = optionsOf({ ...rest, connector, secret })
      if (stores) {
        const exists = (await secrets.listSecrets({ namespace })).secrets.some((s) => s.name === secret)
        if (exists && !ownSecrets.current.has(secret)) throw new Error(`Secret ${secret} already exists. To use it, enter its name and leave the password empty. Otherwise, choose another secret name.`)
        await secrets.setSecret({ namespace, name: secret, value: new TextEncoder().encode(password) })
        ownSecrets.current.add(secret)
        setFields((old) => ({ ...old, password: '', secret }))
      }
      return probe(namespace, options)
    },
  })
  const bind = (name: keyof typeof fields) => ({
    value: fields[name],
    onChange: (e: { target: { value: string } }) => {
      setFields({ ...fields, [name]: e.target.value })
      test.reset() // the result describes the previous values
    },
  })
  const input = (label: string, name: keyof typeof fields, more: InputHTMLAttributes<HTMLInputElement> = {}) => (
    <label className="field">
      {label} <input autoComplete="off" spellCheck={false} {...more} {...bind(name)} />
    </label>
  )
  const select = (label: string, name: keyof typeof fields, values: string[]) => (
    <label className="field">
      {label}
      <select {...bind(name)}>
        {values.map((v) => (
          <option key={v}>{v}</option>
        ))}
      </select>
    </label>
  )
  return (
    <>
      <form
        className="card connection"
        aria-label="Connection"
        onSubmit={(e) => {
          e.preventDefault()
          test.mutate()
        }}
      >
        {input(kafka ? 'Brokers' : 'Server', 'address', { required: true, placeholder: `host:${port}` })}
        {!kafka && input('Database', 'database', { required: true })}
        {input(kafka ? 'Topic' : 'Table', 'object', { required: true })}
        {kafka ? select('Security protocol', 'security', protocols) : select('TLS mode', 'security', tlsModes)}
        {authenticates && (
          <>
            {kafka && select('SASL mechanism', 'mechanism', mechanisms)}
            {input('User name', 'username')}
            {input('Password', 'password', { type: 'password', autoComplete: 'new-password', placeholder: fields.secret && 'stored in the secret' })}
            {input('Secret name', 'secret', { placeholder: defaultSecret })}
            <p className="dim small">The test stores the password as a secret, and the table references the secret by name. To use an existing secret, enter its name and leave the password empty.</p>
          </>
        )}
        <div className="line">
          <button type="submit" className="primary" disabled={test.isPending}>
            {test.isPending ? 'Testing …' : 'Test connection'}
          </button>
        </div>
      </form>
      {test.error && <ProblemBox problem={problemOf(test.error)} />}
      {test.data && <TestResult namespace={namespace} name={defaultName(fields.object)} probe={test.data} created={() => ownSecrets.current.clear()} />}
    </>
  )
}
