import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { ServerLane, type ServerLaneProps } from './ServerLane.tsx'
import type { MeterView } from '../../overview/view.ts'
import { shortId } from '../../overview/view/format.ts'

/** A server with its line and its figures. Opens in place, with facts and acts. */
export function ServerRow({
  acts,
  ...props
}: ServerLaneProps & { readonly acts: ComponentChildren }) {
  const { id, label, behind, diskWrite, diskUsed, memoryUsed, facts, joining } = props.server
  const [isOpen, setOpen] = useState(false)
  const button = useRef<HTMLButtonElement>(null)
  const toggle = (): void => {
    setOpen(!isOpen)
    button.current!.focus()
  }
  const onKeyDown = ({ key, target }: KeyboardEvent): void => {
    if (key === 'Escape' && isOpen && !(target as Element).closest('dialog')) toggle()
  }
  return (
    <div class="server" role="rowgroup" onKeyDown={onKeyDown}>
      <div class="stream-row" role="row" onClick={toggle}>
        <div role="rowheader">
          <b title={id}>{shortId(id)}</b> <small>{label}</small>
          <span class="spoken">{joining?.text}</span>
        </div>
        <div class="lane" aria-hidden="true">
          <ServerLane {...props} />
        </div>
        <div role="cell" class={`behind ${behind.level}`}>
          {behind.text}
        </div>
        <div role="cell" class={`disk ${diskWrite.level}`}>
          {diskWrite.text}
        </div>
        <Meter of={diskUsed} />
        <Meter of={memoryUsed} />
        <div role="cell" class="opener">
          <button ref={button} aria-label={`Details of ${id}`} aria-expanded={isOpen}>
            <svg width="28" height="28" aria-hidden="true">
              <path d="M9 11.5l5 5 5-5" />
            </svg>
          </button>
        </div>
      </div>
      {isOpen && (
        <div role="row">
          <div role="cell" class="server-facts" aria-colspan={6}>
            <dl>
              {facts.map(([name, value]) => (
                <div key={name}>
                  <dt>
                    <small>{name}</small>
                  </dt>
                  <dd>{value}</dd>
                </div>
              ))}
            </dl>
            {acts}
          </div>
        </div>
      )}
    </div>
  )
}

const Meter = ({ of }: { readonly of: MeterView | undefined }) => (
  <div role="cell" class={`disk ${of?.level ?? ''}`}>
    {of && (
      <span class="meter">
        <i style={{ width: `${100 * of.share}%` }} />
      </span>
    )}
    {of?.text}
  </div>
)
