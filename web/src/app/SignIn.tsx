import { useQuery, useQueryClient } from '@tanstack/react-query'
import { useState } from 'react'
import { leaves, signIn, token } from './session'
import { useTitle } from './title'

interface Provider {
  provider: string
  url: string
}

/** askHow finds out whether people sign in by a provider; null: they show a token. */
async function askHow(): Promise<Provider | null> {
  const answer = await fetch('/login/how')
  return answer.ok ? ((await answer.json()) as Provider) : null
}

/** SignIn asks who somebody is: their provider, where there is one, or a token. */
export function SignIn() {
  useTitle('Sign in')
  const queries = useQueryClient()
  const [value, setValue] = useState('')
  const how = useQuery({ queryKey: ['how to sign in'], queryFn: askHow, refetchInterval: false, retry: false })
  const before = token() !== ''
  return (
    <main className="sign-in">
      <h1 className="brand">
        <img src="/console/icon.svg" alt="" width="26" height="26" /> Weir
      </h1>
      {how.data && (
        <a className="button primary" href={`${how.data.url}?to=${encodeURIComponent(location.pathname + location.search)}`} onClick={leaves}>
          Sign in with {how.data.provider}
        </a>
      )}
      <form
        onSubmit={(e) => {
          e.preventDefault()
          signIn(value)
          void queries.resetQueries()
        }}
      >
        <label htmlFor="token">{how.data ? 'Or use a token' : 'Token'}</label>
        <input id="token" type="password" autoComplete="off" autoFocus={!how.data} value={value} onChange={(e) => setValue(e.target.value)} />
        <button type="submit" className={how.data ? undefined : 'primary'} disabled={value.trim() === ''}>
          Sign in
        </button>
      </form>
      {before && (
        <p role="alert" className="bad">
          The server rejected the token.
        </p>
      )}
      <p className="dim small">
        An administrator can create a token with <code>weir token create --role read</code>. For a server on this machine, run <code>weir token local</code>. The
        token is stored until you close this tab.
      </p>
    </main>
  )
}
