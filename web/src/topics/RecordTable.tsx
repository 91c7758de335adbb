import type { Record as TopicRecord } from '../api/gen/weir/v1/topic_pb'
import { bytes, moment, text } from '../format/format'
import { Content } from '../ui/Content'
import { OpenTable } from '../ui/OpenTable'

const sizeOf = (r: TopicRecord) => r.value?.length ?? r.json.length
const valueOf = (r: TopicRecord) => r.json || text(r.value)

/** RecordTable shows a row for each record, which expands to show the whole record. */
export function RecordTable({ records }: { records: readonly TopicRecord[] }) {
  const keys = records.some((r) => r.key !== undefined)
  return (
    <OpenTable
      caption="Records"
      rows={records}
      rowKey={(r) => `${r.sequence}.${r.row}`}
      columns={[
        { name: 'Time', width: '198px', className: 'number second', cell: (r) => moment(r.time) },
        { name: 'Partition', width: '84px', className: 'number second', cell: (r) => r.partition },
        { name: 'Sequence', width: '104px', className: 'number', cell: (r) => `${r.sequence}${r.row ? `.${r.row}` : ''}` },
        ...(keys ? [{ name: 'Key', width: '16%', className: 'mono', cell: (r: TopicRecord) => (r.key ? text(r.key) : '') }] : []),
        { name: 'Value', className: 'mono', opens: true, cell: (r) => (r.value === undefined && !r.json ? <span className="dim">no value</span> : valueOf(r).slice(0, 400)) },
        { name: 'Size', width: '84px', className: 'number third', cell: (r) => bytes(sizeOf(r)) },
      ]}
    >
      {(r) => <Content recordKey={r.key} value={valueOf(r)} headers={r.headers} size={sizeOf(r)} />}
    </OpenTable>
  )
}
