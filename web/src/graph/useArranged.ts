import ELK from 'elkjs/lib/elk-api.js'
import place from 'elkjs/lib/elk-worker.min.js?url'
import { useEffect, useState } from 'react'
import { arrange, type Arranged, type Room } from './arrange'
import type { Node } from './fold'

export interface Drawn extends Arranged {
  nodes: readonly Node[]
}

// One web worker lays out the graphs of all pages, so that a large graph does not block its page.
let elk: InstanceType<typeof ELK> | undefined

/** useArranged lays out nodes. It returns the previous layout until the new one is ready. */
export function useArranged(nodes: readonly Node[], room: Room): Drawn | undefined {
  const [drawn, set] = useState<Drawn>()
  useEffect(() => {
    let current = true
    elk ??= new ELK({ workerFactory: () => new Worker(place) })
    const { layout } = elk
    void arrange(layout.bind(elk), nodes, room).then((places) => {
      if (current) set({ nodes, ...places })
    })
    return () => {
      current = false
    }
  }, [nodes, room])
  return drawn
}
