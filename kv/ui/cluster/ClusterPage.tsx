import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { ClusterView, ServerView } from '../../overview/view.ts'

interface ClusterPageProps {
  readonly view: ClusterView
  readonly actsOn: (server: ServerView) => ComponentChildren
  readonly addServer: ComponentChildren
}

export function ClusterPage({ view, actsOn, addServer }: ClusterPageProps) {
  const [opened, open] = useState('')
  return (
    <main class="content">
      <h1>{view.health.headline}</h1>
      {view.servers.map((server) => (
        <div key={server.id}>
          <button onClick={() => open(server.id)} aria-expanded={opened === server.id}>
            Details of {server.id}
          </button>
          {opened === server.id && actsOn(server)}
        </div>
      ))}
      {addServer}
    </main>
  )
}
