import { Component, type ReactNode } from 'react'
import { useLocation } from 'wouter'
import { ProblemBox } from '../ui/view'

/** Guard is an error boundary, so that an error in one page does not break the navigation or other pages. */
export function Guard({ children }: { children: ReactNode }) {
  const [place] = useLocation()
  return <Catch place={place}>{children}</Catch>
}

interface Props {
  place: string
  children: ReactNode
}

interface State {
  broken?: string
}

class Catch extends Component<Props, State> {
  override state: State = {}

  static getDerivedStateFromError(err: unknown): State {
    return { broken: String(err) }
  }

  override componentDidUpdate(before: Props): void {
    if (before.place !== this.props.place && this.state.broken !== undefined) this.setState({ broken: undefined })
  }

  override render(): ReactNode {
    if (this.state.broken === undefined) return this.props.children
    return (
      <>
        <ProblemBox problem={{ text: 'This page failed to load.', hint: this.state.broken }} />
        <button type="button" onClick={() => location.reload()}>
          Reload
        </button>
      </>
    )
  }
}
