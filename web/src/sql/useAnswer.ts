import { useQueryClient } from '@tanstack/react-query'
import { useEffect, useRef, useState } from 'react'
import { problemOf, type Problem } from '../api/problem'
import { recordQuery } from './history'
import { mask } from './redact'
import { define, run, type Answer } from './run'
import { defines } from './statements'

const drawMs = 150 // the interval between renders while rows arrive

export interface Asked {
  answer: Answer | undefined
  running: boolean
  problem: Problem | undefined
  ask: (sql: string, follow: boolean) => void
  stop: () => void
}

/** useAnswer runs one query at a time, and cancels it when the page is unmounted. */
export function useAnswer(namespace: string): Asked {
  const [answer, setAnswer] = useState<Answer>()
  const [problem, setProblem] = useState<Problem>()
  const [running, setRunning] = useState(false)
  const cache = useQueryClient()
  const ending = useRef<AbortController>(null)
  const stop = () => ending.current?.abort()
  useEffect(() => () => ending.current?.abort(), [])
  const ask = (sql: string, follow: boolean) => {
    stop()
    const own = new AbortController()
    ending.current = own
    setAnswer(undefined)
    const masked = sql.includes(mask)
    setProblem(masked ? { text: 'The browser did not store a password in this query.', hint: `Replace ${mask} with the value.` } : undefined)
    setRunning(!masked)
    if (masked) return
    const recordOutcome = recordQuery(namespace, sql)
    let failed = false
    let latest: Answer | undefined
    let drawn: Answer | undefined
    const draw = () => {
      if (latest !== drawn && ending.current === own) setAnswer((drawn = latest))
    }
    const often = setInterval(draw, drawMs)
    const execute = async () => {
      if (follow || !defines(sql)) return run(namespace, sql, follow, own.signal, (a) => (latest = a))
      try {
        latest = await define(namespace, sql, own.signal)
      } finally {
        void cache.invalidateQueries() // tables and columns can change even if a later statement fails
      }
    }
    void execute()
      .catch((err: unknown) => {
        failed = !own.signal.aborted
        if (failed) setProblem(problemOf(err))
      })
      .finally(() => {
        recordOutcome(failed ? 'failed' : own.signal.aborted ? 'stopped' : 'finished', latest?.total ?? 0)
        clearInterval(often)
        draw()
        if (ending.current === own) setRunning(false)
      })
  }
  return { answer, running, problem, ask, stop }
}
