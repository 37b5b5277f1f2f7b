import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { Band } from './Band.tsx'
import { Events } from './Events.tsx'
import { Legend } from './Legend.tsx'
import { Stream, type StreamProps } from './Stream.tsx'
import { Why } from './Why.tsx'

export function ClusterPage(props: StreamProps & { readonly notice?: ComponentChildren }) {
  const { view } = props
  const [hasLegend, setLegend] = useState(false)
  return (
    <main class={view.isStale ? 'cluster stale' : 'cluster'}>
      <Band health={view.health} />
      {view.servers.length > 0 && (
        <div class="content">
          {props.notice}
          <Stream {...props} />
          <div class="panels">
            <Why view={view} />
            <Events view={view} />
          </div>
          <footer>
            {view.totals.map((total) => (
              <small>{total}</small>
            ))}
            <button class="link" aria-expanded={hasLegend} onClick={() => setLegend(!hasLegend)}>
              How to read this page
            </button>
          </footer>
          {hasLegend && <Legend hasReplicas={view.hasReplicas} />}
        </div>
      )}
    </main>
  )
}
