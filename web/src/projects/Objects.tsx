import { ObjectChange_Outcome, type ObjectChange } from '../api/gen/weir/v1/changeset_pb'
import { Table } from '../ui/Table'

export const isChanged = (o: ObjectChange): boolean => o.outcome !== ObjectChange_Outcome.UNCHANGED

/** Objects lists what a change set does to each object. */
export function Objects({ caption, objects }: { caption: string; objects: ObjectChange[] }) {
  return (
    <Table
      caption={caption}
      rows={objects.filter(isChanged)}
      rowKey={(o) => `${o.kind} ${o.name}`}
      columns={[
        { name: 'Object', cell: (o) => `${o.kind} ${o.name}` },
        { name: 'Outcome', cell: (o) => ObjectChange_Outcome[o.outcome].toLowerCase() },
        { name: 'File', className: 'second', cell: (o) => o.file },
        {
          name: 'Details',
          cell: (o) => (
            <>
              {o.details.map((line, i) => (
                <div key={i}>{line}</div>
              ))}
              {[...o.losses.map((loss) => `Loss: ${loss}`), ...o.problems.map((p) => p.message)].map((line, i) => (
                <div key={i} className="bad">
                  {line}
                </div>
              ))}
            </>
          ),
        },
      ]}
    />
  )
}
