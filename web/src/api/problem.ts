import { Code, ConnectError } from '@connectrpc/connect'
import { ProblemSchema, type Problem as Place } from './gen/weir/v1/pipeline_pb'

/** What a person is told of an error: what is wrong, and what to do next. */
export interface Problem {
  text: string
  hint: string
}

/** problemOf reads the server's words; an error without any gives its own. */
export function problemOf(err: unknown): Problem {
  if (isGone(err)) return { text: 'The server is not responding.', hint: 'It may be restarting. Status updates resume automatically, but you must repeat a query or an action.' }
  const e = ConnectError.from(err)
  const [detail] = e.findDetails(ProblemSchema)
  return { text: e.rawMessage, hint: detail && !e.rawMessage.includes(detail.hint) ? detail.hint : '' }
}

/** placesOf are the problems of a text, each with its line and column. */
export function placesOf(err: unknown): Place[] {
  return ConnectError.from(err)
    .findDetails(ProblemSchema)
    .filter((p) => p.line > 0)
}

/** isRefusal tells that the call needs a token, or a better one. */
export function isRefusal(err: unknown): boolean {
  return ConnectError.from(err).code === Code.Unauthenticated
}

/** isGone tells that nobody answered, or somebody on the way who could not reach the server. */
export function isGone(err: unknown): boolean {
  const e = ConnectError.from(err)
  return e.code === Code.Unavailable || err instanceof TypeError || (e.code === Code.Unknown && e.cause instanceof TypeError)
}
