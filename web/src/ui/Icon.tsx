// Each icon is one path on a 16-by-16 grid, stroked in the text color.
const pictures = {
  pipelines: 'M2 4.5h4l4 7h4M2 11.5h4l1.3-2.2M10 4.5h4M8.7 6.7 10 4.5',
  topics: 'M2.5 4h11M2.5 8h11M2.5 12h7',
  views: 'M2.5 3h11v10h-11zM2.5 6.5h11M6.5 6.5V13',
  lineage: 'M1.8 6.3h3.4v3.4H1.8zM10.8 2.3h3.4v3.4h-3.4zM10.8 10.3h3.4v3.4h-3.4zM5.2 8H8M10.8 4H8v8h2.8',
  projects: 'M2 3.5h4.2l1.6 1.8H14v7.2H2z',
  sql: 'm2.5 4.5 3.5 3.5-3.5 3.5M8 12h5.5',
  script: 'M5 4.5 1.8 8 5 11.5M11 4.5 14.2 8 11 11.5M9 3 7 13',
  functions: 'M11.5 2.8c-2-.8-3.3.2-3.6 2.2L6.7 11c-.4 2-1.6 3-3.4 2.3M5 7h6',
  modules: 'M8 1.8 13.5 5v6L8 14.2 2.5 11V5zM2.5 5 8 8.2 13.5 5M8 8.2v6',
  cluster: 'M2.5 2.8h11v4h-11zM2.5 9.2h11v4h-11zM5 4.8h.01M5 11.2h.01',
  access: 'M10.5 8.3a3.3 3.3 0 1 0-3-2L2.5 11.3v2.2h2.2v-1.6h1.6v-1.6h1.2l1.2-1.2',
  sun: 'M8 5a3 3 0 1 0 0 6 3 3 0 0 0 0-6M8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7',
  moon: 'M13.5 9.6A5.8 5.8 0 0 1 6.4 2.5a5.8 5.8 0 1 0 7.1 7.1z',
  screen: 'M2 3h12v8H2zM6 14h4M8 11v3',
  leave: 'M6.5 2.5h-4v11h4M10 5l3 3-3 3M13 8H6',
} as const

export type Picture = keyof typeof pictures

export function Icon({ name }: { name: Picture }) {
  return (
    <svg width="16" height="16" viewBox="0 0 16 16" fill="none" stroke="currentColor" strokeWidth="1.4" strokeLinecap="round" strokeLinejoin="round" aria-hidden="true">
      <path d={pictures[name]} />
    </svg>
  )
}
