import { useTitle } from '../app/title'
import { Tabs, useTab } from '../ui/Tabs'
import { Audit } from './Audit'
import { Namespaces } from './Namespaces'
import { Secrets } from './Secrets'
import { Tokens } from './Tokens'

const parts = ['namespaces', 'tokens', 'secrets', 'audit'] as const

/** Access is the page for access control and the audit log. */
export default function Access() {
  useTitle('Access')
  const [part, show] = useTab(parts)
  return (
    <>
      <h1>Access</h1>
      <Tabs names={parts} chosen={part} choose={show} />
      {part === 'namespaces' && <Namespaces />}
      {part === 'tokens' && <Tokens />}
      {part === 'secrets' && <Secrets />}
      {part === 'audit' && <Audit />}
    </>
  )
}
