/** Place is the position of a record that a failure message refers to. */
export interface Place {
  topic: string
  partition: string
  sequence: string
}

/** recordIn extracts the record's position from a failure message. */
export function recordIn(text: string): Place | undefined {
  const [, topic, partition, sequence] = /([\w-]+),? partition (\d+),? sequence (\d+)/.exec(text) ?? []
  return topic && partition && sequence ? { topic, partition, sequence } : undefined
}
