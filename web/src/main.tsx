import { QueryCache, QueryClient, QueryClientProvider } from '@tanstack/react-query'
import { StrictMode } from 'react'
import { createRoot } from 'react-dom/client'
import { Router } from 'wouter'
import { isGone, isRefusal } from './api/problem'
import { App } from './app/App'
import { refused, signInFromLink } from './app/session'
import { applyTheme } from './app/theme'
import './style/tokens.css'
import './style/base.css'
import './style/shell.css'
import './style/parts.css'
import './style/table.css'
import './style/pipeline.css'

const queries = new QueryClient({
  queryCache: new QueryCache({ onError: (err) => isRefusal(err) && refused() }),
  defaultOptions: {
    queries: { refetchInterval: 5000, retry: (n, err) => n < 1 && !isRefusal(err) && !isGone(err), staleTime: 1000 },
  },
})

signInFromLink()
addEventListener('hashchange', () => signInFromLink() && void queries.resetQueries())
applyTheme()
const root = document.getElementById('root')
if (!root) throw new Error('element #root not found')
createRoot(root).render(
  <StrictMode>
    <QueryClientProvider client={queries}>
      <Router base="/console">
        <App />
      </Router>
    </QueryClientProvider>
  </StrictMode>,
)
