import { setLinks, type Edit } from '../model/edits.ts'
import type { Flight, Moment, Server } from '../model/moment.ts'
import { nameOf, roleOf } from '../model/words.ts'
import { termColor } from './termColor.ts'

const [WIDTH, HEIGHT] = [340, 290]

interface Point {
  readonly x: number
  readonly y: number
}

interface RingProps {
  readonly moment: Moment
  readonly chosen: string
  readonly choose: (id: string) => void
  readonly edit: (edit: Edit) => void
}

/** The servers, the links between them, and the messages in flight. */
export function Ring({
  moment: { at, servers, flights, isOpen },
  chosen,
  choose,
  edit,
}: RingProps) {
  const ids = servers.map(({ id }) => id)
  const points = pointsOf(ids.length)
  const pointOf = (id: string) => points[ids.indexOf(id)]!
  const pairs = ids.flatMap((a, i) => ids.slice(i + 1).map((b) => [a, b] as const))
  const ways = new Map<string, Flight[]>()
  for (const it of flights) ways.set(it.from + it.to, [...(ways.get(it.from + it.to) ?? []), it])
  return (
    <svg
      class="ring"
      viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
      role="group"
      aria-label="Servers and links"
    >
      {pairs.map(([a, b]) => {
        const open = Number(isOpen(a, b)) + Number(isOpen(b, a))
        const [from, to] = [pointOf(a), pointOf(b)]
        const middle = along(from, to, 0.5)
        const label = `${open === 2 ? 'Cut' : 'Mend'} the link between ${a} and ${b}`
        return (
          <g
            key={a + b}
            class={`wire ${['cut', 'cut half', ''][open]!}`}
            {...button(label, () => edit(setLinks(a, [b], open < 2)))}
          >
            <title>{label}</title>
            <path class="reach" d={pathOf(from, to)} />
            <path class="line" d={pathOf(from, to)} />
            <circle cx={middle.x} cy={middle.y} r={9} />
            <path class="cross" d={`M${middle.x - 4} ${middle.y - 4}l8 8m0-8l-8 8`} />
          </g>
        )
      })}
      {servers.map((server) => (
        <g
          key={server.id}
          class={`server ${roleOf(server).replace(' ', '-')}`}
          style={{ color: termColor(server.state.term) }}
          aria-pressed={server.id === chosen}
          {...button(`Server ${server.id}, ${roleOf(server)}`, () => choose(server.id))}
        >
          {drawServer(server, pointOf(server.id))}
        </g>
      ))}
      {[...ways].map(([way, sent]) => (
        <Message
          key={`${at} ${way}`}
          sent={sent}
          from={pointOf(way[0]!)}
          to={pointOf(way[1]!)}
          isTwoWay={ways.has(way[1]! + way[0]!)}
          isSmall={ids.length > 4 && ways.size > 4}
        />
      ))}
    </svg>
  )
}

function drawServer(server: Server, { x, y }: Point) {
  const captions = [roleOf(server), ...(server.isSlow ? ['slow disk'] : [])]
  const isAbove = y < 0.6 * HEIGHT
  // Beside the ring, a caption makes way for the link above it.
  const outward = Math.abs(y - HEIGHT / 2) < 50 ? 12 * Math.sign(x - WIDTH / 2) : 0
  return (
    <g transform={`translate(${x} ${y})`}>
      <circle class="halo" r={28} />
      <circle class="body" r={22} />
      <text class="id" y={6}>
        {server.id}
      </text>
      {captions.map((caption, i) => (
        <text class="caption" x={outward} y={isAbove ? -35 - 14 * i : 44 + 14 * i}>
          {caption}
        </text>
      ))}
    </g>
  )
}

interface MessageProps {
  readonly sent: readonly Flight[]
  readonly from: Point
  readonly to: Point
  /** Each direction then keeps to its own side of the link. */
  readonly isTwoWay: boolean
  /** Leaves out the name, where many names would cover each other. */
  readonly isSmall: boolean
}

/** The messages in one direction of a link. */
function Message({ sent, from, to, isTwoWay, isSmall }: MessageProps) {
  const { message, isLost } =
    sent.find((it) => !it.message.type.startsWith('heartbeat')) ?? sent[0]!
  const text = nameOf(message) + (sent.length > 1 ? ` +${sent.length - 1}` : '')
  const angle = Math.atan2(to.y - from.y, to.x - from.x)
  const side = isTwoWay ? (isSmall ? 5 : 12) : 0
  const point = along(from, to, isLost || isTwoWay || isSmall ? 0.32 : 0.48)
  const [x, y] = [point.x - side * Math.sin(angle), point.y + side * Math.cos(angle)]
  const half = isSmall ? 0 : 3.3 * text.length + 7
  // The arrow stands where the link leaves the label.
  const tip = isSmall
    ? 0
    : Math.min(half / Math.abs(Math.cos(angle)), 10 / Math.abs(Math.sin(angle)))
  return (
    <g transform={`translate(${x} ${y})`} aria-hidden="true">
      <g
        class={isLost ? 'flight lost' : 'flight'}
        style={{
          color: isLost ? 'var(--bad)' : termColor(message.term),
          '--start': `${(from.x - x) / 2}px ${(from.y - y) / 2}px`,
        }}
      >
        <path transform={`rotate(${(180 * angle) / Math.PI})`} d={`M${tip + 3}-5l9 5-9 5z`} />
        {!isSmall && <rect x={-half} y={-9.5} width={2 * half} height={19} rx={9.5} />}
        {!isSmall && <text y={3.6}>{text}</text>}
      </g>
    </g>
  )
}

/** Corners of a polygon that fills the picture. */
function pointsOf(count: number): Point[] {
  const first = count % 2 === 0 ? Math.PI / count : 0
  const angles = Array.from({ length: count }, (_, i) => first + (2 * Math.PI * i) / count)
  const fit = (values: number[], size: number) => {
    const [low, high] = [Math.min(...values), Math.max(...values)]
    return values.map((value) => 50 + ((size - 100) * (value - low)) / (high - low))
  }
  const ys = fit(
    angles.map((angle) => -Math.cos(angle)),
    HEIGHT,
  )
  return fit(
    angles.map((angle) => -Math.sin(angle)),
    WIDTH,
  ).map((x, i) => ({ x, y: ys[i]! }))
}

const along = (from: Point, to: Point, share: number): Point => ({
  x: from.x + share * (to.x - from.x),
  y: from.y + share * (to.y - from.y),
})

const pathOf = (from: Point, to: Point): string => `M${from.x} ${from.y}L${to.x} ${to.y}`

/** SVG has no buttons of its own. */
const button = (label: string, act: () => void) => ({
  role: 'button' as const,
  tabindex: 0,
  'aria-label': label,
  onClick: act,
  onKeyDown: (event: KeyboardEvent) => {
    if (event.key !== 'Enter' && event.key !== ' ') return
    event.preventDefault()
    act()
  },
})
