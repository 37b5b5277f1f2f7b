import { useState } from 'preact/hooks'
import { formatWord, roleName } from '../../overview/view/format.ts'
import type { ServerActsProps } from '../types.ts'
import { votersOf, without, withVoter, type Afterwards } from './afterwards.ts'
import { Comparison } from './Comparison.tsx'
import { Field } from './Field.tsx'
import { Question } from './Question.tsx'
import { post } from './requests.ts'

type Props = ServerActsProps & { readonly onClose: () => void }

export const Transfer = ({ server: { id }, view, connection, onClose }: Props) => (
  <Question
    headline={`Let ${id} lead?`}
    cost={[
      { strong: 'Writes wait for a moment,' },
      ` until ${id} has the whole log. None is lost.`,
    ]}
    command={['transfer', id]}
    no={`Keep ${view.leader?.id ?? 'the leader'}`}
    yes={`Let ${id} lead`}
    act={() => post(connection, '/transfer', { to: id })}
    onClose={onClose}
  />
)

export const Snapshot = ({ server: { id }, connection, onClose }: Props) => (
  <Question
    headline={`Take a snapshot of ${id}?`}
    cost={[
      { strong: `${id} writes its whole state to its disk,` },
      ' and then shortens its log. Writes go on meanwhile.',
    ]}
    command={['snapshot', id]}
    no="Not now"
    yes="Take a snapshot"
    act={() => post(connection, '/snapshot', { server: id })}
    onClose={onClose}
  />
)

export function Promote({ server: { id }, view, connection, onClose }: Props) {
  const after = withVoter(view, id)
  return (
    <Question
      headline={`Give ${id} a vote?`}
      cost={[
        { strong: after.summary },
        ` Each write then needs ${formatWord(after.needed.length)} servers.`,
      ]}
      command={['members', 'promote', id]}
      no={`Keep it a ${roleName('learner', view.hasReplicas)}`}
      yes={`Give ${id} a vote`}
      act={() => post(connection, '/members', { voters: [id] })}
      onClose={onClose}
    >
      <Comparison view={view} after={after} />
    </Question>
  )
}

export function Remove({ server: { id }, view, connection, onClose }: Props) {
  const [typed, setTyped] = useState('')
  const after = without(view, id)
  const hasVote = votersOf(view).some((voter) => voter.id === id)
  const mustType = hasVote && after.spareServers === 0
  return (
    <Question
      headline={`Remove ${id}?`}
      cost={
        hasVote
          ? [{ strong: after.summary }, votesLeft(id, after)]
          : [{ strong: `${id} has no vote,` }, ' so the majority stays as it is.']
      }
      command={['members', 'remove', id]}
      no={`Keep ${id}`}
      yes={`Remove ${id}`}
      isDangerous
      isReady={!mustType || typed.trim() === id}
      act={() => post(connection, '/members', { remove: [id] })}
      onClose={onClose}
    >
      {hasVote && <Comparison view={view} after={after} />}
      <p>
        {id} {id === view.leader?.id && 'lets another server lead, '}
        {view.hasReplicas
          ? 'leaves, and joins again unless you stop it.'
          : `${view.isApplication ? 'runs on until you stop it' : 'stops by itself'}, and cannot come back under this name.`}
      </p>
      {mustType && <Field label={`Type ${id} to go on`} value={typed} onInput={setTyped} />}
    </Question>
  )
}

function votesLeft(id: string, { needed, others, spareServers }: Afterwards): string {
  const count = needed.length + others.length
  const rest = `${formatWord(count)} ${count === 1 ? 'other has' : 'others have'} one.`
  return spareServers === 0
    ? ` ${id} has a vote, and only ${rest} If you can, add another server first.`
    : ` ${id} has a vote, and ${rest}`
}
