import { Suspense, type ReactNode } from 'react'
import { Link, Redirect, Route, Switch } from 'wouter'
import { Pipelines } from '../pipelines/Pipelines'
import { Gone } from './Gone'
import { Guard } from './Guard'
import { later } from './later'
import { Navigation } from './Navigation'
import { at } from './place'
import { useTokenNeeded } from './session'
import { SignIn } from './SignIn'
import { useTitle } from './title'

// The list of pipelines is where people come in; all else comes when it is asked for.
const PipelinePage = later(() => import('../pipelines/PipelinePage'))
const NewPipeline = later(() => import('../pipelines/NewPipeline'))
const Topics = later(() => import('../topics/Topics'))
const TopicPage = later(() => import('../topics/TopicPage'))
const Sql = later(() => import('../sql/Sql'))
const Views = later(() => import('../views/Views'))
const Lineage = later(() => import('../lineage/Lineage'))
const Connect = later(() => import('../connections/Connect'))
const Projects = later(() => import('../projects/Projects'))
const Modules = later(() => import('../modules/Modules'))
const ModulePage = later(() => import('../modules/ModulePage'))
const ScriptEditor = later(() => import('../scripts/ScriptEditor'))
const Functions = later(() => import('../functions/Functions'))
const FunctionPage = later(() => import('../functions/FunctionPage'))
const Cluster = later(() => import('../cluster/Cluster'))
const Access = later(() => import('../access/Access'))

export function App() {
  if (useTokenNeeded()) return <SignIn />
  return (
    <Switch>
      <Route path="/n/:namespace/pipelines/:name">{within(<PipelinePage />)}</Route>
      <Route path="/n/:namespace/pipelines">{within(<Pipelines />)}</Route>
      <Route path="/n/:namespace/new">{within(<NewPipeline />)}</Route>
      <Route path="/n/:namespace/topics/:name">{within(<TopicPage />)}</Route>
      <Route path="/n/:namespace/topics">{within(<Topics />)}</Route>
      <Route path="/n/:namespace/views">{within(<Views />)}</Route>
      <Route path="/n/:namespace/lineage">{within(<Lineage />)}</Route>
      <Route path="/n/:namespace/projects">{within(<Projects />)}</Route>
      <Route path="/n/:namespace/connect">{within(<Connect />)}</Route>
      <Route path="/n/:namespace/sql">{within(<Sql />)}</Route>
      <Route path="/n/:namespace/modules/:name">{within(<ModulePage />)}</Route>
      <Route path="/n/:namespace/modules">{within(<Modules />)}</Route>
      <Route path="/n/:namespace/script">{within(<ScriptEditor />)}</Route>
      <Route path="/n/:namespace/functions/:family/:type">{within(<FunctionPage />)}</Route>
      <Route path="/n/:namespace/functions">{within(<Functions />)}</Route>
      <Route path="/cluster">{within(<Cluster />)}</Route>
      <Route path="/access">{within(<Access />)}</Route>
      <Route path="/">
        <Redirect to={at('default', 'pipelines')} replace />
      </Route>
      <Route>{within(<Nowhere />)}</Route>
    </Switch>
  )
}

function Nowhere() {
  useTitle('Page not found')
  return (
    <>
      <h1>Page not found</h1>
      <p>
        <Link href={at('default', 'pipelines')}>All pipelines</Link>
      </p>
    </>
  )
}

/** within puts a page beside the navigation. */
function within(page: ReactNode): ReactNode {
  return (
    <div className="shell">
      <a className="skip" href="#content">
        Skip to content
      </a>
      <Navigation />
      <main id="content" tabIndex={-1}>
        <Gone />
        <Guard>
          <Suspense fallback={<p className="dim appears">Loading …</p>}>{page}</Suspense>
        </Guard>
      </main>
    </div>
  )
}
