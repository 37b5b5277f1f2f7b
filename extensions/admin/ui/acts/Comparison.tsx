import type { ClusterView } from '../../overview/view.ts'
import { Capsule } from '../Capsule.tsx'
import type { Afterwards } from './afterwards.ts'

/** The capsule now, and after a membership change. */
export function Comparison({
  view,
  after,
}: {
  readonly view: ClusterView
  readonly after: Afterwards
}) {
  return (
    <div class="comparison">
      <div>
        <Capsule quorum={view.health.quorum} size={34} />
        <small>now</small>
      </div>
      <svg class="arrow" width="26" height="14" aria-hidden="true">
        <path d="M0 7h26m-7-7 7 7-7 7" />
      </svg>
      <div>
        <Capsule quorum={after} size={34} />
        <small>afterwards</small>
      </div>
    </div>
  )
}
