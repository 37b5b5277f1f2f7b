import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { linksAt } from '../model/faults.ts'
import { latest } from '../model/marbles.ts'
import { isUpAt, type Server } from '../model/moment.ts'
import type { Run, ServerRun, Timed } from '../model/run.ts'
import { termColor } from './termColor.ts'

const STREAMS = ['role$', 'leader$', 'commits$']
const LANE = 23
const HEIGHT = STREAMS.length * LANE + 12
const [ROLE, LEADER, COMMITS] = [17.5, 17.5 + LANE, 17.5 + 2 * LANE]
const RADIUS = 8.5

interface LanesProps {
  readonly run: Run
  readonly server: ServerRun
  readonly now: Server
  readonly column: number
  readonly seek: (at: number) => void
}

/** Three streams of a server as marbles. */
export function Lanes({ run, server, now, column, seek }: LanesProps) {
  const drawing = useMemo(() => draw(run, server, column), [run, server, column])
  const follow = ({ currentTarget, clientX }: MouseEvent) =>
    seek(Math.floor((clientX - (currentTarget as Element).getBoundingClientRect().left) / column))
  return (
    <div class="row lanes">
      <div class="label">
        <strong class={now.isUp ? '' : 'outage'}>{server.id}</strong>
        {STREAMS.map((name) => (
          <code>{name}</code>
        ))}
      </div>
      <svg
        width={run.length * column}
        height={HEIGHT}
        role="img"
        aria-label={spoken(server)}
        onClick={follow}
        onPointerMove={(event) =>
          event.pointerType === 'mouse' && event.buttons === 1 && follow(event)
        }
      >
        {drawing}
      </svg>
    </div>
  )
}

function draw({ scenario, servers, length }: Run, server: ServerRun, column: number) {
  const x = (at: number) => (Math.min(at, length - 0.5) + 0.5) * column
  const spans = <T,>(valueAt: (at: number) => T | undefined) => spansOf(length, valueAt)
  const whileUp =
    <T,>(values: readonly Timed<T>[]) =>
    (at: number) =>
      isUpAt(server, at) ? latest(values, at)?.value : undefined
  const line = (kind: string, y: number, { from, to }: Span<unknown>, term?: number) => (
    <path
      class={kind}
      d={`M${x(from)} ${y}H${x(to)}`}
      style={{ color: term ? termColor(term) : undefined }}
    />
  )
  const area = (kind: string, text: string, { from, to }: Span<unknown>) => (
    <g class={kind}>
      <rect x={x(from)} y={3} width={x(to) - x(from)} height={HEIGHT - 6} rx={6} />
      {x(to) - x(from) > 70 && (
        <text x={x(from) + 12} y={COMMITS - 6}>
          {text}
        </text>
      )}
    </g>
  )
  const isAlone = (at: number) => {
    const isOpen = linksAt(scenario, at)
    return servers.every(({ id }) => id === server.id || !isOpen(server.id, id))
  }
  const downs = spans((at) => !isUpAt(server, at) || undefined)
  const roles = spans(whileUp(server.roles))
  const leaders = spans(whileUp(server.leaders))
  const commits = [...new Set(server.commits.map(({ at }) => at))].map((at) =>
    server.commits.filter((commit) => commit.at === at),
  )
  return [
    spans((at) => (isUpAt(server, at) && isAlone(at)) || undefined).map((it) =>
      area('alone', 'cut off', it),
    ),
    downs.map((it) => area('down', 'down', it)),
    spans((at) => isUpAt(server, at) || undefined).map((it) =>
      [LEADER, COMMITS].map((y) => line('track', y, it)),
    ),
    roles.map((it) =>
      line(it.value.role === 'leader' ? 'leads' : 'follows', ROLE, it, it.value.term),
    ),
    leaders.map((it) => line('follows', LEADER, it, it.value.term)),
    downs.map(({ from }) => (
      <path class="crash" d={`M${x(from) - 6} ${ROLE - 6}l12 12m0-12l-12 12`} />
    )),
    roles.map(({ from, value: { role, term } }) =>
      marble(
        x(from),
        ROLE,
        role[0]!.toUpperCase(),
        term,
        role === 'leader',
        `${role} in term ${term}`,
      ),
    ),
    spans((at) => (isUpAt(server, at) ? (whileUp(server.leaders)(at) ?? 'none') : undefined)).map(
      ({ from, value }) =>
        value === 'none'
          ? marble(x(from), LEADER, 'n', 0, false, 'no leader')
          : marble(
              x(from),
              LEADER,
              value.id,
              value.term,
              true,
              `${value.id} leads in term ${value.term}`,
            ),
    ),
    server.restores.map(({ at, value }) => (
      <path class="restore" d={`M${x(at)} ${COMMITS - 8}l8 8-8 8-8-8z`}>
        <title>restores a snapshot up to index {value}</title>
      </path>
    )),
    commits.map((group) => {
      const letters = group.map(({ value }) => String(value.command)).join('')
      const { at, value } = group.at(-1)!
      return marble(x(at), COMMITS, letters, value.term, true, `applies ${letters} at ${at} ms`)
    }),
  ]
}

/** Several letters in one column make a longer marble. */
function marble(
  x: number,
  y: number,
  text: string,
  term: number,
  isFilled: boolean,
  title: string,
): ComponentChildren {
  const more = 7 * (text.length - 1)
  return (
    <g class={isFilled ? 'marble filled' : 'marble'} style={{ color: termColor(term) }}>
      <title>{title}</title>
      <rect
        x={x - RADIUS}
        y={y - RADIUS}
        width={2 * RADIUS + more}
        height={2 * RADIUS}
        rx={RADIUS}
      />
      <text x={x + more / 2} y={y + (/[A-Z]/.test(text) ? 4 : 3.4)}>
        {text}
      </text>
    </g>
  )
}

interface Span<T> {
  readonly from: number
  readonly to: number
  readonly value: T
}

/** The runs of columns with the same value, unless that is `undefined`. */
function spansOf<T>(length: number, valueAt: (at: number) => T | undefined): Span<T>[] {
  const values = Array.from({ length }, (_, at) => valueAt(at))
  const starts = [...values.keys()].filter((at) => at === 0 || values[at] !== values[at - 1])
  return starts.flatMap((from, i) => {
    const value = values[from]
    return value === undefined ? [] : [{ from, to: starts[i + 1] ?? length, value }]
  })
}

function spoken({ id, roles, leaders, commits }: ServerRun): string {
  const list = <T,>(values: readonly Timed<T>[], text: (value: T) => string) =>
    values.map(({ at, value }) => `${text(value)} at ${at} ms`).join(', ') || 'none'
  return [
    `Roles of ${id}: ${list(roles, ({ role }) => role)}.`,
    `Leaders: ${list(leaders, (leader) => leader?.id ?? 'nobody')}.`,
    `Commits: ${list(commits, ({ command }) => String(command))}.`,
  ].join(' ')
}
