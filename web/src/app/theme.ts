import { useSyncExternalStore } from 'react'

// The user's choice of theme persists after the tab is closed. The default is the system's theme.
export type Theme = 'system' | 'light' | 'dark'
const key = 'weir-theme'
const dark = window.matchMedia('(prefers-color-scheme: dark)')
const listeners = new Set<() => void>()

export function theme(): Theme {
  const t = localStorage.getItem(key)
  return t === 'light' || t === 'dark' ? t : 'system'
}

export function applyTheme(): void {
  const t = theme()
  if (t === 'system') delete document.documentElement.dataset['theme']
  else document.documentElement.dataset['theme'] = t
}

export function setTheme(t: Theme): void {
  localStorage.setItem(key, t)
  applyTheme()
  for (const tell of listeners) tell()
}

function subscribe(tell: () => void): () => void {
  listeners.add(tell)
  dark.addEventListener('change', tell)
  return () => {
    listeners.delete(tell)
    dark.removeEventListener('change', tell)
  }
}

export const useTheme = () => useSyncExternalStore(subscribe, theme)

/** useDark reports whether the dark theme is active, for components that apply colors themselves. */
export function useDark(): boolean {
  return useSyncExternalStore(subscribe, () => (theme() === 'system' ? dark.matches : theme() === 'dark'))
}
