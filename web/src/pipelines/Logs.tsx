import { useEffect, useRef, useState } from 'react'
import { pipelines } from '../api/client'
import type { LogLine } from '../api/gen/weir/v1/pipeline_pb'
import { isGone, problemOf, type Problem } from '../api/problem'
import { useFilter } from '../app/place'
import { Lines } from '../ui/Lines'
import { has, Search } from '../ui/Search'
import { ProblemBox } from '../ui/view'
import { useSeen } from './useStatus'

const kept = 1000 // lines on the page
const againMs = 2000
const levels = ['debug', 'info', 'warn', 'error']

/** Logs follows what functions and tasks say. */
export default function Logs({ namespace, name }: { namespace: string; name: string }) {
  const [lines, setLines] = useState<LogLine[]>([])
  const [problem, setProblem] = useState<Problem>()
  const [least, setLeast] = useFilter('level', 'info')
  const [wanted, setWanted] = useFilter('contains')
  const end = useRef<HTMLDivElement>(null)
  const seen = useSeen()
  useEffect(() => {
    if (!seen) return
    const ending = new AbortController()
    const follow = async () => {
      while (!ending.signal.aborted) {
        let first = true // what comes is all that is kept, not more of what is here
        try {
          for await (const { lines: more } of pipelines.logs({ namespace, name, follow: true, tail: 500 }, { signal: ending.signal })) {
            const anew = first
            first = false
            setLines((old) => [...(anew ? [] : old), ...more].slice(-kept))
          }
        } catch (err) {
          if (ending.signal.aborted) return
          if (!isGone(err)) {
            setProblem(problemOf(err))
            return
          }
        }
        await new Promise((again) => setTimeout(again, againMs))
      }
    }
    setProblem(undefined)
    void follow()
    return () => ending.abort()
  }, [namespace, name, seen])
  const shown = lines.filter((l) => levels.indexOf(l.level) >= levels.indexOf(least) && has(`${l.operator} ${l.text}`, wanted))
  useEffect(() => {
    const box = end.current
    // Whoever reads further up is left there.
    if (box && box.scrollHeight - box.scrollTop - box.clientHeight < 200) box.scrollTop = box.scrollHeight
  }, [shown.length])
  return (
    <>
      <div className="controls">
        <label>
          Minimum level{' '}
          <select value={least} onChange={(e) => setLeast(e.target.value)}>
            {levels.map((l) => (
              <option key={l}>{l}</option>
            ))}
          </select>
        </label>
        <Search label="Filter by text" value={wanted} set={setWanted} />
      </div>
      {problem && <ProblemBox problem={problem} />}
      <div className="log card" ref={end} tabIndex={0} role="log" aria-label="Pipeline log">
        {shown.length === 0 && <p className="dim">No log entries.</p>}
        <Lines lines={shown} from={lines.length - shown.length} />
      </div>
    </>
  )
}
