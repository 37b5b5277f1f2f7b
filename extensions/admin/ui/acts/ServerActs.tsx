import { useState } from 'preact/hooks'
import type { ServerActsProps } from '../types.ts'
import { canCommit, votersOf } from './afterwards.ts'
import { Promote, Remove, Snapshot, Transfer } from './serverQuestions.tsx'

/** The acts on a server, in its opened row. Only admins see them. */
export function ServerActs(props: ServerActsProps) {
  const { view, visitor, server } = props
  const [Asked, setAsked] = useState<typeof Remove | undefined>(undefined)
  if (visitor.role !== 'admin') return null
  const { id, kind, state } = server
  const voters = votersOf(view)
  const isGood = voters.some((voter) => voter.id === id && voter.isGood)
  const hasOthers = voters.some((voter) => voter.id !== id && !voter.isWitness)
  const mayChange = canCommit(view)
  const button = (label: string, question: typeof Remove, isPossible: boolean) => (
    <button class="button" disabled={!isPossible} onClick={() => setAsked(() => question)}>
      {label}
    </button>
  )
  return (
    <div class="buttons">
      {mayChange &&
        kind === 'voter' &&
        state !== 'leads' &&
        button('Let it lead', Transfer, isGood)}
      {mayChange && kind === 'learner' && button('Give it a vote', Promote, state === 'follows')}
      {kind !== 'witness' && button('Take a snapshot', Snapshot, state !== 'silent')}
      {mayChange && button('Remove', Remove, hasOthers)}
      {Asked && <Asked {...props} onClose={() => setAsked(undefined)} />}
    </div>
  )
}
