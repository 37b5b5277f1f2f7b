import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { ClusterView, ServerView } from '../../overview/view.ts'
import { CommitsLane } from './CommitsLane.tsx'
import { MINUTE, scaleOf } from './scale.ts'
import { ServerRow } from './ServerRow.tsx'

export interface StreamProps {
  readonly view: ClusterView
  readonly actsOn: (server: ServerView) => ComponentChildren
  readonly addServer: ComponentChildren
}

/** The marble diagram. Screen readers get it as a table. */
export function Stream({ view, actsOn, addServer }: StreamProps) {
  const [minutes, setMinutes] = useState(1)
  const [lane, width] = useWidth()
  const scale = scaleOf(view, minutes * MINUTE, width)
  const ticks = minutes === 1 ? ['45 s', '30 s', '15 s'] : ['10 min', '5 min']
  const seconds = scale.step / 1_000
  const unit = ['one dot each', 'one bar a second'][seconds] ?? `one bar each ${seconds} s`
  return (
    <section
      class={view.servers.length < 6 ? 'stream' : 'stream dense'}
      style={{ '--parts': ticks.length + 1 }}
    >
      <div class="periods" role="group" aria-label="Period">
        {[1, 15].map((it) => (
          <button class="tab" aria-pressed={it === minutes} onClick={() => setMinutes(it)}>
            {it} min
          </button>
        ))}
      </div>
      <div role="table" aria-label="Servers">
        <div class="stream-row columns" role="row">
          <small role="columnheader" class="spoken">
            Server
          </small>
          <small role="columnheader" class="behind">
            Behind
          </small>
          <small role="columnheader">Disk write</small>
          <small role="columnheader">Disk used</small>
          <small role="columnheader">Memory</small>
          <small role="columnheader" class="spoken">
            Details
          </small>
        </div>
        <div class="stream-row commits" role="row">
          <div role="rowheader">
            <b>Commits</b> <small>{unit}</small>
          </div>
          <div class="lane" ref={lane} aria-hidden="true">
            <CommitsLane view={view} scale={scale} />
          </div>
          <div role="cell" class="behind" aria-colspan={5}>
            <p class="figure">{view.commits.headline}</p>
            <small>{view.commits.detail}</small>
          </div>
        </div>
        {view.servers.map((server) => (
          <ServerRow
            key={server.id}
            view={view}
            server={server}
            scale={scale}
            acts={actsOn(server)}
          />
        ))}
      </div>
      <div class="stream-row" aria-hidden="true">
        <div class="ticks">
          {[`${minutes} min ago`, ...ticks, view.isStale ? 'last seen' : 'now'].map((tick) => (
            <small>{tick}</small>
          ))}
        </div>
      </div>
      <div class="below">{addServer}</div>
    </section>
  )
}

function useWidth() {
  const element = useRef<HTMLDivElement>(null)
  const [width, setWidth] = useState(0)
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry!.contentRect.width))
    observer.observe(element.current!)
    return () => observer.disconnect()
  }, [])
  return [element, width] as const
}
