import type { ClusterView } from '../../overview/view.ts'
import { isPhone, type Scale } from './scale.ts'
import { Lane, widthOf } from './shapes.tsx'

/** Pixels of a character of a key. */
const CHARACTER_WIDTH = 7.8

/** The commits of the cluster, and above them the changes of its leader. */
export function CommitsLane({
  view,
  scale,
}: {
  readonly view: ClusterView
  readonly scale: Scale
}) {
  const { election } = view
  const asking = election && (
    <text
      class="new-leader"
      x={scale.width + 8}
      y="-45"
      text-anchor="end"
      style={{ color: scale.colorOf(election.term) }}
    >
      {election.text}
    </text>
  )
  return (
    <Lane scale={scale} fixed={asking}>
      <g>{scale.step === 0 ? marbles(scale) : bars(scale)}</g>
      <g>{changes(view, scale)}</g>
    </Lane>
  )
}

function bars({ bars: all, x, width, colorOf }: Scale) {
  const most = Math.max(...all.map(({ count }) => count!))
  return all.map(({ at, term, count }) => {
    const half = ((isPhone() ? 24 : 31) * count!) / most
    return (
      <path
        key={at}
        class="drops"
        d={`M${x(at)} ${-half}V${half}`}
        style={{ color: colorOf(term) }}
        stroke-width={width < 700 ? 7 : 8.2}
      />
    )
  })
}

/** A key stands below its marble, or above if that place is taken, or else nowhere. */
function marbles({ bars: all, x, width, colorOf }: Scale) {
  const takenUntil = [-Infinity, -Infinity]
  return all.map(({ at, term, key = '' }) => {
    const half = (key.length * CHARACTER_WIDTH) / 2
    const middle = Math.min(x(at), width + 4 - half)
    const row = takenUntil.findIndex((end) => end < middle - half)
    if (row >= 0) takenUntil[row] = middle + half + 8
    return (
      <g key={`${at} ${key}`} class="drops" style={{ color: colorOf(term) }}>
        <path d={`M${x(at)} 0h0`} stroke-width="18" />
        {row >= 0 && (
          <text class="commit-key" x={middle} y={row === 0 ? 30 : -18}>
            {key}
          </text>
        )}
      </g>
    )
  })
}

/** Where two texts would overlap, the newer one stays. */
function changes({ changesOfLeader, election }: ClusterView, { x, start, width, colorOf }: Scale) {
  let takenFrom = election ? width - widthOf(election.text) : Infinity
  return changesOfLeader
    .filter(({ at }) => at > start)
    .reverse()
    .map(({ at, term, text }) => {
      const isFlipped = x(at) + 8 + widthOf(text) > width
      const left = isFlipped ? x(at) - 8 - widthOf(text) : x(at) + 8
      const fits = left + widthOf(text) < takenFrom
      if (fits) takenFrom = left
      return (
        <g style={{ color: colorOf(term) }}>
          <path class="votes" d={`M${x(at)}-39V50`} />
          {fits && (
            <text
              class="new-leader"
              x={x(at) + (isFlipped ? -8 : 8)}
              y="-43"
              text-anchor={isFlipped ? 'end' : 'start'}
            >
              {text}
            </text>
          )}
        </g>
      )
    })
}
