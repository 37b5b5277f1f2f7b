import { printable } from '../../../extensions/admin/printable.ts'
import { formatCount } from '../../../extensions/admin/overview/view/format.ts'
import { kindOf, KINDS, MAX_MARBLES, MINUTE, type Activity, type Kind } from './activity.ts'
import { formatSeconds, previewOf } from './format.ts'
import { KeyName } from './KeyName.tsx'

interface ChangesProps extends Activity {
  readonly prefix: string
  readonly now: number
}

const TICKS = ['1 min ago', '45 s', '30 s', '15 s', 'now']

const MAX_LISTED = 8

/** Most characters of a label, its pixels for each one, and the most pixels of the line. */
const LABEL = { length: 12, character: 9, line: 760 } as const

/** The changes of the last minute, as marbles on a line. */
export function ChangeStream(props: ChangesProps) {
  const seconds = props.seconds.filter(({ at }) => at > props.now - MINUTE)
  const counts = KINDS.map((kind) => seconds.reduce((sum, second) => sum + second[kind], 0))
  const total = counts.reduce((sum, count) => sum + count)
  const parts = KINDS.flatMap((kind, i) => (counts[i] ? [`${formatCount(counts[i])} ${kind}`] : []))
  return (
    <section class="changes">
      <div>
        <h2>Changes</h2>
        <small>as they happen</small>
      </div>
      <svg aria-hidden="true">
        {TICKS.map((text, i) => (
          <svg x={`${25 * i}%`} class={i % 2 ? 'tick wide-only' : 'tick'}>
            {i % 4 > 0 && <line class="wide-only" y2="100%" />}
            <text y="100%" dy="19" text-anchor={i === 0 ? 'start' : i === 4 ? 'end' : 'middle'}>
              {text}
            </text>
          </svg>
        ))}
        <svg y="50%">
          <line x2="100%" />
          {total > MAX_MARBLES ? <Bars {...props} seconds={seconds} /> : <Marbles {...props} />}
        </svg>
      </svg>
      <div>
        <div class="figure">{formatCount(total)} in the last minute</div>
        <small>{parts.join(', ') || 'counted since this search began'}</small>
      </div>
    </section>
  )
}

const positionOf = (at: number, now: number): string => `${99 * (1 - (now - at) / MINUTE)}%`

/** Labels alternate between above and below. A label without space is left out. */
function Marbles({ newest, prefix, now }: ChangesProps) {
  const freeFrom = [0, 0]
  const msPerPixel = MINUTE / Math.min(innerWidth, LABEL.line)
  return newest.map((change, i) => {
    const name = [...printable(change.key.slice(prefix.length))]
    const label = name.length > LABEL.length ? ['…', ...name.slice(1 - LABEL.length)] : name
    const half = (label.length * LABEL.character * msPerPixel) / 2
    const hasSpace = change.at - half >= freeFrom[i % 2]!
    if (hasSpace) freeFrom[i % 2] = change.at + half
    const isAtEnd = label.length > 4 && change.at + half > now
    return (
      change.at > now - MINUTE && (
        <svg x={positionOf(change.at, now)}>
          <Marble kind={kindOf(change)} radius={10} />
          {hasSpace && (
            <text
              class={i % 2 ? 'wide-only' : ''}
              x={isAtEnd ? 10 : 0}
              y={i % 2 ? 32 : -20}
              text-anchor={isAtEnd ? 'end' : 'middle'}
            >
              {label.join('')}
            </text>
          )}
        </svg>
      )
    )
  })
}

function Bars({ seconds, now }: ChangesProps) {
  const totals = seconds.map(({ written, deleted, expired }) => written + deleted + expired)
  return seconds.map(({ at }, i) => {
    const height = 8 + (56 * totals[i]!) / Math.max(...totals)
    return <rect x={positionOf(at, now)} y={-height / 2} width="1.1%" height={height} rx="4" />
  })
}

/** A disc for a write, a ring for a deletion, and a clock for a key whose time was up. */
const Marble = ({ kind, radius }: { readonly kind: Kind; readonly radius: number }) => (
  <g class={`change ${kind}`} stroke-width={1 + radius / 7}>
    <circle r={radius - 1.2} />
    {kind === 'expired' && <path d={`M0 ${-radius / 2}V0h${radius * 0.45}`} stroke-width="1.6" />}
  </g>
)

export const ChangeList = ({ newest, prefix, now }: ChangesProps) => (
  <section class="change-list">
    <small>Newest first</small>
    <ol>
      {newest
        .slice(-MAX_LISTED)
        .reverse()
        .map((change) => (
          <li>
            <svg width="14" viewBox="-7 -7 14 14" aria-hidden="true">
              <Marble kind={kindOf(change)} radius={6.5} />
            </svg>
            <KeyName name={change.key} prefix={prefix} />
            <span>
              {now - change.at < 1_000 ? 'now' : formatSeconds((now - change.at) / 1_000)}
            </span>
            {change.type === 'put' ? (
              <code class="cut">{previewOf(change)}</code>
            ) : (
              <span>{change.expired ? 'its time was up' : 'deleted'}</span>
            )}
          </li>
        ))}
    </ol>
  </section>
)
