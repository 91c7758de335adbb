import { useSyncExternalStore } from 'react'

// The token lives as long as the tab: closing it is signing out.
const key = 'weir-token'
// Set while the token is one that signing in by a provider has brought: only such a one ends with signing out.
const broughtKey = 'weir-signed-in'
const listeners = new Set<() => void>()
let needed = false

function changed(): void {
  for (const tell of listeners) tell()
}

export function token(): string {
  return sessionStorage.getItem(key) ?? ''
}

/** refused notes that the server wants a token that is good. */
export function refused(): void {
  if (!needed) {
    needed = true
    changed()
  }
}

export function signIn(value: string): void {
  sessionStorage.setItem(key, value.trim())
  sessionStorage.removeItem(broughtKey)
  needed = false
  changed()
}

/** signInFromLink moves a token from the URL's fragment to the session, and reports whether there was one. */
export function signInFromLink(): boolean {
  const value = new URLSearchParams(location.hash.slice(1)).get('token')
  if (!value) return false
  history.replaceState(history.state, '', location.pathname + location.search)
  signIn(value)
  return true
}

/** leaves notes that the reader goes to a provider, and comes back with a token of its own. */
export function leaves(): void {
  sessionStorage.setItem(broughtKey, 'yes')
}

export function signOut(): void {
  if (sessionStorage.getItem(broughtKey)) void fetch('/login/end', { method: 'POST', headers: { Authorization: `Bearer ${token()}` } }).catch(() => undefined)
  sessionStorage.removeItem(broughtKey)
  sessionStorage.removeItem(key)
  refused()
}

function subscribe(tell: () => void): () => void {
  listeners.add(tell)
  return () => listeners.delete(tell)
}

/** useTokenNeeded tells whether to ask for a token before anything else. */
export function useTokenNeeded(): boolean {
  return useSyncExternalStore(subscribe, () => needed)
}

/** useSignedIn tells whether there is a token that could be given up. */
export function useSignedIn(): boolean {
  return useSyncExternalStore(subscribe, () => token() !== '')
}
