import { lazy, type ComponentType } from 'react'
import { unanswered } from '../api/link'

const againMs = 2000
const key = 'weir-loaded-anew'
const soonMs = 20_000

/** there waits until the server is reachable. */
async function there(): Promise<void> {
  while (!(await fetch('/livez').then((a) => a.ok, () => false))) {
    unanswered()
    await new Promise((again) => setTimeout(again, againMs))
  }
}

/**
 * later loads a component lazily. If loading fails, the server is unavailable, or it was upgraded and serves different
 * files. The page then waits for the server and reloads at the same URL.
 */
export function later<T extends ComponentType<any>>(load: () => Promise<{ default: T }>) {
  return lazy(async () => {
    try {
      return await load()
    } catch (err) {
      await there()
      if (Date.now() - Number(sessionStorage.getItem(key)) < soonMs) throw err // a recent reload did not help
      sessionStorage.setItem(key, String(Date.now()))
      location.reload()
      return new Promise<never>(() => undefined)
    }
  })
}
