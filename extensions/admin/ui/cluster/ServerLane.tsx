import type { ClusterView, LineView, ServerView } from '../../overview/view.ts'
import { GLIDE, isPhone, type Scale } from './scale.ts'
import { copyBar, dots, head, Lane, line, mark, widthOf } from './shapes.tsx'

export interface ServerLaneProps {
  readonly view: ClusterView
  readonly server: ServerView
  readonly scale: Scale
}

/** Pixels from a line to the next row, at most. */
const HALF_ROW = 28

/** Pixels from one dot of a learner's line to the next, as in the style sheet. */
const DOT_DISTANCE = 7

/** The line of one server. */
export function ServerLane(props: ServerLaneProps) {
  const { server, scale } = props
  if (server.joining) return copyBar(server.joining.share, server.joining.text)
  const { spans, marks, appliedUntil } = server.line
  const { x, start, now, colorOf } = scale
  const colorAt = (at: number): string =>
    colorOf(spans.findLast(({ from }) => from <= at)?.term ?? 0)
  const isBehind = server.state !== 'silent' && appliedUntil < now
  const end = Math.max(0, x(appliedUntil))
  const isNoteFixed = isBehind || end === 0
  const fixed = (
    <>
      {isBehind && line('lacking', scale.width - 2, end)}
      {asking(props)}
      {headOf(props, end, colorAt(appliedUntil))}
      {isNoteFixed && note(props, end)}
    </>
  )
  return (
    <Lane scale={scale} fixed={fixed}>
      <g>
        {spans
          .filter(({ from, to }) => to > start && from < appliedUntil)
          .map((it) => span(it, props))}
      </g>
      {votes(props)}
      {marks.filter(({ at }) => at > start).map(({ at, type }) => mark(type, x(at), colorAt(at)))}
      {!isNoteFixed && note(props, end)}
    </Lane>
  )
}

function span(
  { from, to, role, term }: LineView['spans'][number],
  { server, scale }: ServerLaneProps,
) {
  const { x, now, start, period, width, bars, step, colorOf } = scale
  const until = Math.min(to, server.line.appliedUntil)
  const kind =
    role === 'follower' && (server.kind === 'witness' || server.kind === 'learner')
      ? server.kind
      : role
  // A dot that stands still would stay half hidden by the marble at the end.
  const last = scale.isMoving || step === 0 ? Infinity : width - 8
  const own = bars.filter(({ at }) => at >= from && at <= until && x(at) < last)
  const xs = kind === 'leader' || kind === 'follower' ? own.map(({ at }) => x(at)) : []
  const dot = kind === 'leader' ? 'hole' : step === 0 ? 'single' : 'second'
  // Begin outside at a whole dot, so that a dotted line does not jump at each view.
  const left = from > start ? x(from) : (((from - start) / period) * width) % DOT_DISTANCE
  return (
    <g key={from} class={now - from < GLIDE ? 'spreads' : ''} style={{ color: colorOf(term) }}>
      {line(kind, left, x(until < now ? until : now + GLIDE))}
      {dots(dot, xs.slice(0, -1))}
      <g key={own.at(-1)?.at} class="drops">
        {dots(dot, xs.slice(-1))}
      </g>
    </g>
  )
}

function headOf({ view, server, scale }: ServerLaneProps, x: number, color: string) {
  switch (server.state) {
    case 'silent':
    case 'joins':
      return undefined
    case 'leads':
      return head('leader', x, color)
    case 'follows':
      return head(server.kind === 'witness' ? 'witness' : 'follower', x, color)
    case 'campaigns':
      return head('candidate', x, view.election && scale.colorOf(view.election.term))
    case 'leaderless':
      return head('follower', x, 'var(--ink2)')
  }
}

/** This row's part of the line from the commits down to the last server that took part in a change of leader. */
function votes({ view: { changesOfLeader, servers }, server, scale }: ServerLaneProps) {
  const row = servers.indexOf(server)
  return changesOfLeader
    .filter(({ at }) => at > scale.start)
    .map(({ at, term, leader, voters }) => {
      const last = servers.findLastIndex(({ id }) => id === leader || voters.includes(id))
      const x = scale.x(at)
      return (
        <g style={{ color: scale.colorOf(term) }}>
          {row <= last && (
            <path class="votes" d={`M${x} ${-HALF_ROW}V${row < last ? HALF_ROW : 0}`} />
          )}
          {server.id === leader && head('leader', x)}
          {voters.includes(server.id) && head('voter', x)}
        </g>
      )
    })
}

/** This row's part of the dashed line between the candidate and the voters that it asks. */
function asking({ view: { election, servers }, server, scale }: ServerLaneProps) {
  const isAsked = ({ state, kind }: ServerView): boolean => state !== 'silent' && kind !== 'learner'
  const [first, row, last] = [
    servers.findIndex(isAsked),
    servers.indexOf(server),
    servers.findLastIndex(isAsked),
  ]
  if (election === undefined || row < first || row > last) return undefined
  const d = `M${scale.width} ${row > first ? -HALF_ROW : 0}V${row < last ? HALF_ROW : 0}`
  return (
    <path
      class="votes"
      d={d}
      stroke-dasharray="3 4"
      style={{ color: scale.colorOf(election.term) }}
    />
  )
}

/** Stands right of the line's end, or left of it and above if it would leave the stream. */
function note({ server, scale }: ServerLaneProps, end: number) {
  const text = server.line.note?.text
  if (text === undefined) return undefined
  const isFlipped = end + 18 + widthOf(text) > scale.width
  const y = isFlipped || server.state !== 'silent' ? -10 : 4.5
  // On a phone, the name of the server stands above its line.
  if (y < 0 && isPhone()) return undefined
  return (
    <text x={end + (isFlipped ? -14 : 18)} y={y} text-anchor={isFlipped ? 'end' : 'start'}>
      {text}
    </text>
  )
}
