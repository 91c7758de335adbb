import type { Interceptor } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-web'
import { token } from '../app/session'
import { answered, unanswered } from './link'
import { isGone } from './problem'

const authorize: Interceptor = (next) => (request) => {
  const t = token()
  if (t) request.header.set('Authorization', `Bearer ${t}`)
  return next(request)
}

/** heed records for every call whether the server was reachable. */
const heed: Interceptor = (next) => async (request) => {
  try {
    const answer = await next(request)
    answered()
    return answer
  } catch (err) {
    if (isGone(err)) unanswered()
    throw err
  }
}

// The console is served on the same port as the API.
export const transport = createConnectTransport({ baseUrl: '/', useBinaryFormat: true, interceptors: [heed, authorize] })
