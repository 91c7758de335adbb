import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { Suspense, useEffect, useState } from 'react'
import { Link } from 'wouter'
import { placesOf, problemOf } from '../api/problem'
import { later } from '../app/later'
import { at, useFilter, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { useRested } from '../pipelines/useChecked'
import { Tabs, useTab } from '../ui/Tabs'
import { ProblemBox } from '../ui/view'
import { columnsOf, tablesOf } from './columns'
import { QueryHistory } from './QueryHistory'
import { mask, redacted } from './redact'
import { Rows } from './Rows'
import { all } from './run'
import { Save } from './Save'
import { asWritten, explained, hasPlan } from './statements'
import { previewOf, TableBrowser } from './TableBrowser'
import { useAnswer } from './useAnswer'

const Editor = later(() => import('../editor/Editor'))
const Graph = later(() => import('../graph/Graph'))
const parts = ['rows', 'plan', 'history'] as const
const firstQuery = 'SHOW TABLES'
const key = (namespace: string) => `weir-sql-${namespace}`

/** Sql is the page for bounded and continuous queries against topics and views. A query can be saved as a pipeline. */
export default function Sql() {
  const namespace = useNamespace()
  useTitle('SQL', namespace)
  return <Desk key={namespace} namespace={namespace} />
}

function Desk({ namespace }: { namespace: string }) {
  const [table] = useFilter('table')
  const [text, setText] = useState(() => (table ? previewOf(table) : (localStorage.getItem(key(namespace)) ?? firstQuery)))
  const [part, show] = useTab(parts)
  const answer = useAnswer(namespace)
  useEffect(() => localStorage.setItem(key(namespace), redacted(text)), [namespace, text])
  const tables = useTables(namespace, text)
  const rested = useRested(text)
  const plan = useQuery({
    queryKey: ['plan', namespace, rested],
    queryFn: () => all(namespace, explained(rested)),
    enabled: hasPlan(rested),
    refetchInterval: false,
    retry: false,
    placeholderData: (previous) => (hasPlan(rested) ? previous : undefined),
  })
  const problems = plan.error ? placesOf(plan.error).map((p) => asWritten(rested, p)) : []
  const start = (sql: string, follow = false) => {
    show('rows')
    answer.ask(sql, follow)
  }
  const preview = (table: string) => {
    if (text.trim() === '' || text === firstQuery) setText(previewOf(table)) // a query that the user wrote is kept
    start(previewOf(table))
  }
  return (
    <>
      <div className="head">
        <h1>SQL</h1>
        <span className="dim">Query the topics, tables and views in {namespace}</span>
        <div className="end">
          <Link href={at(namespace, 'connect')} className="button">
            Connect a source
          </Link>
        </div>
      </div>
      <div className="workbench">
        <Suspense fallback={<div className="card editor" />}>
          <Editor label="Query" value={text} change={setText} language="sql" problems={problems} tables={tables} submit={start} />
        </Suspense>
        <TableBrowser namespace={namespace} preview={preview} />
      </div>
      <div className="controls">
        <button type="button" className="primary" disabled={text.trim() === ''} onClick={() => start(text)}>
          Run
        </button>
        <button type="button" disabled={text.trim() === ''} onClick={() => start(text, true)}>
          Follow
        </button>
        {answer.running && (
          <button type="button" onClick={answer.stop}>
            Stop
          </button>
        )}
        <span className="dim small">Ctrl+Enter to run</span>
        <Save namespace={namespace} text={text} plan={text.includes(mask) ? undefined : plan.data} />
      </div>
      {plan.error && problems.length === 0 && !answer.problem && <ProblemBox problem={problemOf(plan.error)} />}
      {problems.map((p) => (
        <ProblemBox key={`${p.line}:${p.column}:${p.message}`} problem={{ text: `Line ${p.line}, column ${p.column}: ${p.message}`, hint: p.hint }} />
      ))}
      <Tabs names={parts} chosen={part} choose={show} />
      {part === 'rows' && <Rows {...answer} />}
      {part === 'history' && <QueryHistory namespace={namespace} edit={setText} run={(sql) => (setText(sql), start(sql))} />}
      {part === 'plan' && (plan.data && plan.data.graph.length > 0 ? (
        <Suspense fallback={null}>
          <Graph graph={plan.data.graph} />
        </Suspense>
      ) : (
        <p className="empty">This statement has no query plan.</p>
      ))}
    </>
  )
}

/** useTables returns the names for completion: all tables, and the columns of the tables that the text mentions. */
function useTables(namespace: string, text: string): Record<string, readonly string[]> {
  const names = useQuery({ queryKey: ['tables', namespace], queryFn: () => tablesOf(namespace), refetchInterval: false })
  const named = (names.data ?? []).filter((n) => text.includes(n)).slice(0, 5)
  const columns = useQuery({
    queryKey: ['columns of', namespace, named.join()],
    enabled: named.length > 0,
    refetchInterval: false,
    retry: false,
    placeholderData: keepPreviousData,
    queryFn: async () => Object.fromEntries(await Promise.all(named.map(async (n) => [n, (await columnsOf(namespace, n).catch(() => [])).map((c) => c.name)] as const))),
  })
  const [tables, set] = useState<Record<string, readonly string[]>>({})
  useEffect(() => set({ ...Object.fromEntries((names.data ?? []).map((n) => [n, []])), ...columns.data }), [names.data, columns.data])
  return tables
}

