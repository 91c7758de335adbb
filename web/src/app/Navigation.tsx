import { useQuery } from '@tanstack/react-query'
import { useState } from 'react'
import { Link, useLocation } from 'wouter'
import { system } from '../api/client'
import { Icon, type Picture } from '../ui/Icon'
import { Jump, useJumpKey } from './Jump'
import { at } from './place'
import { signOut, useSignedIn } from './session'
import { setTheme, useTheme, type Theme } from './theme'

const sections: [name: string, shown: string, icon: Picture][] = [
  ['pipelines', 'Pipelines', 'pipelines'],
  ['topics', 'Topics', 'topics'],
  ['views', 'Views', 'views'],
  ['lineage', 'Lineage', 'lineage'],
  ['projects', 'Projects', 'projects'],
  ['sql', 'SQL', 'sql'],
  ['script', 'Script editor', 'script'],
  ['functions', 'Functions', 'functions'],
  ['modules', 'Modules', 'modules'],
]
const everywhere: [path: string, shown: string, icon: Picture][] = [
  ['/cluster', 'Cluster', 'cluster'],
  ['/access', 'Access', 'access'],
]
const next: Record<Theme, Theme> = { system: 'dark', dark: 'light', light: 'system' }

/** Navigation is the sidebar of every page. */
export function Navigation() {
  const [place, go] = useLocation()
  const [, namespace = 'default', kind] = place.match(/^\/n\/([^/]+)\/([^/?]+)/) ?? []
  const here = decodeURIComponent(namespace)
  const section = kind === 'new' ? 'pipelines' : kind === 'connect' ? 'sql' : kind
  const namespaces = useQuery({ queryKey: ['namespaces'], queryFn: () => system.listNamespaces({}), refetchInterval: 60_000 })
  const version = useQuery({ queryKey: ['version'], queryFn: () => system.getVersion({}), refetchInterval: 60_000 })
  const names = namespaces.data?.namespaces.map((n) => n.name) ?? []
  const signedIn = useSignedIn()
  const theme = useTheme()
  const [jumping, jump] = useState(false)
  useJumpKey(() => jump(true))
  return (
    <header className="navigation">
      <Link href="/" className="brand">
        <img src="/console/icon.svg" alt="" width="24" height="24" /> Weir
      </Link>
      <select aria-label="Namespace" className="namespace" value={here} onChange={(e) => go(at(e.target.value, section ?? 'pipelines'))}>
        {[...new Set([here, ...names])].sort().map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      <button type="button" className="jump" onClick={() => jump(true)}>
        Go to … <kbd>/</kbd>
      </button>
      {jumping && <Jump namespace={here} close={() => jump(false)} />}
      <nav aria-label="Main">
        {sections.map(([name, shown, icon]) => (
          <Link key={name} href={at(here, name)} aria-current={section === name ? 'page' : undefined}>
            <Icon name={icon} /> {shown}
          </Link>
        ))}
        <hr />
        {everywhere.map(([path, shown, icon]) => (
          <Link key={path} href={path} aria-current={place === path ? 'page' : undefined}>
            <Icon name={icon} /> {shown}
          </Link>
        ))}
      </nav>
      <footer>
        <span>{version.data?.version}</span>
        <div>
          <button type="button" className="icon" title={`Theme: ${theme}`} aria-label={`Theme: ${theme}`} onClick={() => setTheme(next[theme])}>
            <Icon name={theme === 'system' ? 'screen' : theme === 'dark' ? 'moon' : 'sun'} />
          </button>
          {signedIn && (
            <button type="button" className="icon" title="Sign out" aria-label="Sign out" onClick={signOut}>
              <Icon name="leave" />
            </button>
          )}
        </div>
      </footer>
    </header>
  )
}
