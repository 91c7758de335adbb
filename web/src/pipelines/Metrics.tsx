import { timestampMs } from '@bufbuild/protobuf/wkt'
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { useMemo } from 'react'
import { observe } from '../api/client'
import type { GetHistoryResponse } from '../api/gen/weir/v1/observe_pb'
import { useFilter } from '../app/place'
import { bytes, count, duration, percent, rate } from '../format/format'
import { TimePlot, type Line, type Mark } from '../plot/TimePlot'
import { Show, viewOf } from '../ui/view'
import { eventKinds } from './eventKinds'

const spans: [value: string, name: string, minutes: number][] = [
  ['5m', 'Last 5 minutes', 5],
  ['1h', 'Last hour', 60],
  ['6h', 'Last 6 hours', 360],
  ['24h', 'Last 24 hours', 1440],
]

const byteSteps = Array.from({ length: 50 }, (_, power) => 2 ** power)
const durationSteps = [
  ...[0.5, 1, 2, 5, 10, 30].map((seconds) => seconds * 1000),
  ...[1, 2, 5, 10, 30, 60, 120, 360, 720].map((minutes) => minutes * 60_000),
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 100_000].map((days) => days * 86_400_000),
]

/** Metrics plots the last hours of a pipeline's metrics, which the server stores, and marks its events. */
export default function Metrics({ namespace, name }: { namespace: string; name: string }) {
  const [span, choose] = useFilter('over', '1h')
  const minutes = spans.find(([value]) => value === span)?.[2] ?? 60
  const past = useQuery({
    queryKey: ['history', namespace, name, minutes],
    queryFn: () => observe.getHistory({ namespace, name, minutes }),
    refetchInterval: 10_000,
    placeholderData: keepPreviousData,
  })
  return (
    <>
      <div className="head" style={{ margin: '16px 0 8px' }}>
        <h2>Metrics</h2>
        {past.data && (
          <span className="dim small">
            {count(past.data.dayRead)} read, {count(past.data.dayWritten)} written in the last 24 hours
          </span>
        )}
        <div className="end">
          <select aria-label="Time range" value={span} onChange={(e) => choose(e.target.value)}>
            {spans.map(([value, text]) => (
              <option key={value} value={value}>
                {text}
              </option>
            ))}
          </select>
        </div>
      </div>
      {past.isPending ? <div className="plots" /> : <Show view={viewOf(past)}>{(h) => <Plots past={h} />}</Show>}
    </>
  )
}

function Plots({ past }: { past: GetHistoryResponse }) {
  const { times, marks, flow, behind, work, checkpoints, state, watermark } = useMemo(() => {
    const begin = past.begin ? timestampMs(past.begin) / 1000 : 0
    const line = (text: string, colour: string, values: Line['values']): Line => ({ name: text, colour, values })
    return {
      times: past.read.map((_, i) => begin + i * past.stepSeconds),
      marks: past.events.map((e): Mark => {
        const [text, tone] = eventKinds[e.kind]
        return { at: e.time ? timestampMs(e.time) / 1000 : 0, text: [text, e.text].filter(Boolean).join(': '), colour: tone === 'rest' || tone === 'good' ? 'edge' : tone }
      }),
      flow: [line('read', 'accent', past.read), line('written', 'held', past.written)],
      behind: [line('records', 'accent', past.lag)],
      checkpoints: [line('slowest', 'accent', past.checkpointMs)],
      state: [line('all operators', 'accent', past.stateBytes.map((size) => size || null))], // 0: no task is running
      watermark: [line('oldest watermark', 'accent', past.delay.map((seconds) => (seconds > 0 ? seconds * 1000 : null)))], // 0: no watermark
      work: [line('busy', 'accent', past.busy), line('backpressured', 'held', past.backpressured)],
    }
  }, [past])
  const all = { times, marks }
  return (
    <div className="plots">
      <TimePlot {...all} name="Throughput (records/s)" lines={flow} show={(v) => rate(v).replace('/s', '')} top={1} />
      <TimePlot {...all} name="Lag" lines={behind} show={count} top={10} />
      <TimePlot {...all} name="Watermark lag" lines={watermark} show={duration} top={1000} steps={durationSteps} />
      <TimePlot {...all} name="Utilization" lines={work} show={percent} top={1} />
      <TimePlot {...all} name="State size" lines={state} show={bytes} top={1024} steps={byteSteps} />
      <TimePlot {...all} name="Checkpoint duration" lines={checkpoints} show={duration} top={20} />
    </div>
  )
}
