import { Layout, type GetTopicResponse } from '../api/gen/weir/v1/topic_pb'
import { count, moment } from '../format/format'
import { Facts } from '../ui/Facts'
import { Table } from '../ui/Table'

/** About shows a topic's storage settings and the relative sizes of its partitions. */
export function About({ info: t }: { info: GetTopicResponse }) {
  const fullest = Math.max(...t.partitions.map((p) => Number(p.messages)), 1)
  return (
    <>
      <Facts
        facts={[
          ['Layout', t.topic?.layout === Layout.RECORDS ? 'one record per message' : 'frames (batches of records)'],
          ['Stream', <code key="stream">{t.topic?.stream}</code>],
          ['Sequences', `${t.firstSequence} to ${t.lastSequence}`],
          ['Replicas', String(t.replicas)],
          ['Created', moment(t.topic?.created)],
        ]}
      />
      {t.publishExample && (
        <>
          <h2>Publishing with a NATS client</h2>
          <pre>{t.publishExample}</pre>
        </>
      )}
      <h2>Partitions</h2>
      <Table
        caption="Partitions"
        rows={t.partitions}
        rowKey={(p) => String(p.partition)}
        columns={[
          { name: 'Partition', number: true, cell: (p) => p.partition },
          {
            name: 'Messages',
            cell: (p) => (
              <span className="line" style={{ flexWrap: 'nowrap' }}>
                <span className="load" style={{ width: 160 }}>
                  <span className="work" style={{ width: `${(Number(p.messages) / fullest) * 100}%` }} />
                </span>
                <span className="number">{count(p.messages)}</span>
              </span>
            ),
          },
          { name: 'Last sequence', number: true, cell: (p) => String(p.lastSequence) },
        ]}
      />
    </>
  )
}
