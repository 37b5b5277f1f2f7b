import type { MarbleView, QuorumView } from '../overview/view.ts'

interface CapsuleProps {
  readonly quorum: Pick<QuorumView, 'needed' | 'others' | 'isComplete'>
  /** Diameter of a marble with its name, in px. Default: 50. */
  readonly size?: number
}

/** Longer names do not fit into a marble. */
const MAX_NAME_LENGTH = 2

/** Pixels between two marbles. */
const GAP = 9

/** The voters as marbles: those in the capsule must agree, and those outside may fail. */
export function Capsule({ quorum: { needed, others, isComplete }, size = 50 }: CapsuleProps) {
  const all = [...needed, ...others]
  const hasNames = all.length <= 5 && all.every(({ id }) => id.length <= MAX_NAME_LENGTH)
  const diameter = hasNames ? size : 30
  const step = diameter + GAP
  const height = step + GAP
  const width = all.length * step + GAP + (others.length > 0 ? GAP + 2 : 0)
  const label = `${needed.length} of ${all.length} must agree`
  return (
    <svg
      class="capsule"
      width={width}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label={label}
    >
      <rect
        x="1"
        y="1"
        width={needed.length * step + GAP - 2}
        height={height - 2}
        rx={height / 2 - 1}
        fill="none"
        stroke="currentColor"
        stroke-dasharray={isComplete ? undefined : '5 5'}
      />
      {all.map((marble, i) => (
        <g
          key={marble.id}
          transform={`translate(${height / 2 + i * step + (i < needed.length ? 0 : 2 * GAP)} ${height / 2})`}
        >
          <title>{marble.id}</title>
          <Marble {...marble} radius={diameter / 2} />
          {hasNames && (
            <text
              class={marble.isGood && !marble.isWitness ? 'inverse' : ''}
              dy="0.34em"
              font-size={size < 50 ? 17 : 18}
            >
              {marble.id}
            </text>
          )}
        </g>
      ))}
    </svg>
  )
}

function Marble({ isGood, isLeader, isWitness, radius }: MarbleView & { readonly radius: number }) {
  if (isGood && !isWitness) return <circle class={isLeader ? 'leader' : ''} r={radius} />
  const ring = { r: radius - 1.5, fill: 'none', stroke: 'currentColor' }
  if (isGood) return <circle {...ring} stroke-width="3" />
  return (
    <circle
      {...ring}
      pathLength={radius}
      stroke-dasharray="0.1 0.9"
      stroke-linecap="round"
      opacity="0.7"
    />
  )
}
