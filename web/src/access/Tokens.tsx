import { timestampMs } from '@bufbuild/protobuf/wkt'
import { useQuery } from '@tanstack/react-query'
import { useState } from 'react'
import { system } from '../api/client'
import type { Token } from '../api/gen/weir/v1/token_pb'
import { tokens } from '../api/more'
import { ago, moment } from '../format/format'
import { Act } from '../ui/Act'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'

const dayMs = 86_400_000

function standing(t: Token): [name: string, tone: string] {
  if (t.revoked) return [`revoked ${ago(t.revoked)}`, 'rest']
  if (t.expires && timestampMs(t.expires) < Date.now()) return ['expired', 'rest']
  return [t.expires ? `expires ${moment(t.expires)}` : 'never expires', 'good']
}

/** Tokens manages the tokens that authenticate API calls. A token's secret is shown only once. */
export function Tokens() {
  const list = useQuery({ queryKey: ['tokens'], queryFn: () => tokens.listTokens({}) })
  const spaces = useQuery({ queryKey: ['namespaces'], queryFn: () => system.listNamespaces({}) })
  const [role, setRole] = useState('read')
  const [namespace, choose] = useState('')
  const [label, setLabel] = useState('')
  const [days, setDays] = useState(90)
  const [bearer, setBearer] = useState('')
  const create = async () => setBearer((await tokens.createToken({ role, namespace, label, ttlMs: BigInt(days * dayMs) })).bearer)
  return (
    <>
      <form className="controls" onSubmit={(e) => e.preventDefault()} aria-label="New token">
        <label>
          Role{' '}
          <select value={role} onChange={(e) => setRole(e.target.value)}>
            {['read', 'deploy', 'admin', 'worker'].map((r) => (
              <option key={r}>{r}</option>
            ))}
          </select>
        </label>
        <label>
          Namespace{' '}
          <select value={namespace} onChange={(e) => choose(e.target.value)}>
            <option value="">all</option>
            {spaces.data?.namespaces.map((n) => (
              <option key={n.name}>{n.name}</option>
            ))}
          </select>
        </label>
        <label>
          Label <input value={label} placeholder="owner or purpose" onChange={(e) => setLabel(e.target.value)} />
        </label>
        <label>
          Expires in (days) <input type="number" min={0} value={days} onChange={(e) => setDays(e.target.valueAsNumber || 0)} />
        </label>
        <Act label="Create token" act={create} done={() => setLabel('')} />
      </form>
      {bearer && (
        <p role="status" className="card tasks">
          Copy this token now. It will not be shown again: <code>{bearer}</code>
        </p>
      )}
      <Show view={viewOf(list, (l) => l.tokens.length === 0)} empty="No tokens.">
        {(l) => (
          <Table
            caption="Tokens"
            rows={l.tokens}
            rowKey={(t) => t.id}
            columns={[
              { name: 'Token', cell: (t) => <code>{t.id}</code> },
              { name: 'Label', cell: (t) => t.label },
              { name: 'Role', cell: (t) => t.role },
              { name: 'Namespace', cell: (t) => t.namespace || 'all' },
              { name: 'State', cell: (t) => <span className={`state ${standing(t)[1]}`}>{standing(t)[0]}</span> },
              { name: 'Created', cell: (t) => ago(t.created) },
              { name: '', cell: (t) => !t.revoked && <Act label="Revoke" tone="danger" sure="Requests that use this token are rejected immediately." act={() => tokens.revokeToken({ id: t.id })} /> },
            ]}
          />
        )}
      </Show>
    </>
  )
}
