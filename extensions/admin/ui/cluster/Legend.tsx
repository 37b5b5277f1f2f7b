import type { ComponentChildren } from 'preact'
import { roleName } from '../../overview/view/format.ts'
import { copyBar, dots, head, line, mark } from './shapes.tsx'

const DOTS = [8, 20, 32, 44, 56]

const entry = (text: string, ...shapes: ComponentChildren[]) => (
  <li>
    <svg viewBox="0 -10 64 20" aria-hidden="true">
      {shapes}
    </svg>
    <small>{text}</small>
  </li>
)

export function Legend({ hasReplicas }: { readonly hasReplicas: boolean }) {
  return (
    <ul class="legend">
      {entry('leads', line('leader', 0, 64), dots('hole', DOTS))}
      {entry(
        'follows: a dot is a second of commits',
        line('follower', 0, 64),
        dots('second', DOTS),
      )}
      {entry(
        'is behind by the dotted part',
        line('follower', 0, 30),
        dots('second', [6, 18]),
        line('lacking', 60, 36),
        dots('single', [30]),
      )}
      {entry('knows no leader', line('leaderless', 0, 64))}
      {entry('witness: votes, keeps no data', line('witness', 0, 64))}
      {entry(`${roleName('learner', hasReplicas)}: has the data, no vote`, line('learner', 2, 64))}
      <li>
        {copyBar(0.6)}
        <small>joins: how much it has copied</small>
      </li>
      {entry('took a snapshot', mark('snapshot', 32))}
      {entry('asks for votes', head('candidate', 32))}
      {entry(
        'voted for the new leader',
        <path class="votes" d="M32-11v22" />,
        dots('single', [32]),
      )}
      {entry('was stopped, or started', mark('stopped', 32))}
      {entry('stopped answering', mark('lost', 32))}
    </ul>
  )
}
