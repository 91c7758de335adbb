import { useQuery } from '@tanstack/react-query'
import { Link, useParams } from 'wouter'
import { functions } from '../api/client'
import { at, useFilter, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { ago } from '../format/format'
import { Facts } from '../ui/Facts'
import { State } from '../ui/State'
import { Show, viewOf } from '../ui/view'
import { Address } from './Address'
import { Addresses } from './Addresses'
import { Quarantine } from './Quarantine'
import { Workflows } from './Workflows'

export default function FunctionPage() {
  const namespace = useNamespace()
  // A type is two names with a slash between, which a part of an address does not hold.
  const { family = '', type: name = '' } = useParams<{ family: string; type: string }>()
  const type = `${family}/${name}`
  useTitle(type, 'Functions')
  const [id, setID] = useFilter('id', '', true)
  const found = useQuery({ queryKey: ['function', namespace, type], queryFn: () => functions.getFunction({ namespace, type }), refetchInterval: 15_000 })
  const workflow = found.data?.states.some((s) => s.name === 'workflow.status') ?? false
  return (
    <>
      <div className="head">
        <h1>
          <Link href={at(namespace, 'functions')} className="dim" style={{ textDecoration: 'none', fontWeight: 400 }}>
            Functions /
          </Link>{' '}
          {type}
        </h1>
        {found.data?.function && <State name={found.data.function.state} />}
      </div>
      <Show view={viewOf(found)}>
        {(f) => (
          <>
            {f.doc && <p>{f.doc}</p>}
            <Facts
              facts={[
                ['Pipeline', <Link key="pipeline" href={at(namespace, 'pipelines', f.function?.pipeline ?? '')}>{f.function?.pipeline}</Link>],
                ['Implementation', f.function?.remote || f.function?.module],
                ['Parallelism', String(f.parallelism)],
                ['State', f.states.map((s) => `${s.name} (${s.kind})`).join(', ') || 'none, or declared on first invocation'],
                ['Ingress', f.ingress.map((i) => i.topic).join(', ') || 'other functions and API calls'],
                ['Last checkpoint', ago(f.lastCheckpoint)],
              ]}
            />
            {workflow && <Workflows namespace={namespace} type={type} choose={setID} />}
            <h2>Addresses</h2>
            <Addresses namespace={namespace} pipeline={f.function?.pipeline ?? ''} type={type} id={id} choose={setID} />
            {id && <Address key={id} namespace={namespace} type={type} id={id} workflow={workflow} typenames={f.ingress.map((i) => i.typename).filter(Boolean)} />}
          </>
        )}
      </Show>
      <h2>Quarantine</h2>
      <Quarantine namespace={namespace} type={type} />
    </>
  )
}
