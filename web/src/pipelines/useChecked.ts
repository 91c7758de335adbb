import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { useEffect, useState } from 'react'
import { pipelines } from '../api/client'
import { StateChange_Kind, type DiffPipelineResponse, type Problem } from '../api/gen/weir/v1/pipeline_pb'
import { problemOf, type Problem as Failure } from '../api/problem'
import { difference, type Part } from './difference'

const restMs = 500 // the pause in typing after which the server is called

export interface Checked {
  problems: Problem[]
  diff?: DiffPipelineResponse
  /** The diff against the definition of the existing pipeline with this name. */
  lines: Part[]
}

/** useRested debounces a value. */
export function useRested<T>(value: T, ms = restMs): T {
  const [rested, rest] = useState(value)
  useEffect(() => {
    const timer = setTimeout(() => rest(() => value), ms)
    return () => clearTimeout(timer)
  }, [value, ms])
  return rested
}

/** useChecked validates a definition on the server whenever the user pauses typing, or the pipeline's current file changes. */
export function useChecked(namespace: string, text: string, fromSavepoint: string, current: string): { checked: Checked | undefined; checking: boolean; problem: Failure | undefined } {
  const file = useRested(text)
  const check = useQuery({
    queryKey: ['check', namespace, file, fromSavepoint, current],
    refetchInterval: false,
    enabled: file.trim() !== '',
    placeholderData: keepPreviousData,
    queryFn: async (): Promise<Checked> => {
      const { problems } = await pipelines.validatePipeline({ namespace, file })
      if (problems.length > 0) return { problems, lines: [] }
      const diff = await pipelines.diffPipeline({ namespace, file, fromSavepoint })
      const was = diff.exists ? (await pipelines.getPipeline({ namespace, name: diff.name })).file : ''
      return { problems, diff, lines: diff.exists ? difference(was, file) : [] }
    },
  })
  const old = file !== text || check.isPlaceholderData
  return {
    checked: old && check.data ? { ...check.data, diff: undefined } as Checked : check.data,
    checking: old || check.isFetching,
    problem: check.error ? problemOf(check.error) : undefined,
  }
}

/** losing reports whether a change discards state. */
export function losing(diff: DiffPipelineResponse | undefined): boolean {
  return diff?.state.some((s) => s.kind === StateChange_Kind.DROPPED || s.kind === StateChange_Kind.INCOMPATIBLE) ?? false
}
