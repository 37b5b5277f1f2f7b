import { useState } from 'preact/hooks'
import type { BlockedConsumer } from '../../overview/report.ts'
import { whyBlocked } from '../../overview/view/consumers.ts'
import type { PageProps } from '../types.ts'
import { canCommit } from './afterwards.ts'
import { Question } from './Question.tsx'
import { post } from './requests.ts'

type Props = BlockedConsumer & Pick<PageProps, 'connection'> & { readonly onClose: () => void }

/** Why each consumer is blocked. Admins can retry or skip its commit. */
export function BlockedConsumers({ view, visitor, connection }: PageProps) {
  // An open question keeps its index, also if the consumer has moved on to another commit.
  const [[Asked, asked] = [], ask] = useState<[typeof Skip, BlockedConsumer] | undefined>(undefined)
  const button = (label: string, question: typeof Skip, consumer: BlockedConsumer) => (
    <button class="button" onClick={() => ask([question, consumer])}>
      {label}
    </button>
  )
  return (
    <>
      {view.blockedConsumers.map((consumer) => (
        <div class="buttons due" role="group" aria-label={consumer.name}>
          <p>{whyBlocked(consumer)}</p>
          {visitor.role === 'admin' && canCommit(view) && (
            <div class="buttons">
              {consumer.state === 'paused' && button('Retry', Retry, consumer)}
              {button('Skip', Skip, consumer)}
            </div>
          )}
        </div>
      ))}
      {Asked && <Asked {...asked!} connection={connection} onClose={() => ask(undefined)} />}
    </>
  )
}

const Retry = ({ name, blockedAt, connection, onClose }: Props) => (
  <Question
    headline={`Retry entry ${blockedAt}?`}
    cost={[{ strong: `Correct the handler of ${name} first,` }, ' or three more leaders may end.']}
    command={['consumers', 'retry', name]}
    no="Not now"
    yes={`Retry entry ${blockedAt}`}
    act={() => post(connection, '/consumers/retry', { name })}
    onClose={onClose}
  />
)

function Skip({ name, state, position, blockedAt, connection, onClose }: Props) {
  const entries = `${state === 'paused' ? 'entry' : `entries ${position + 1} to`} ${blockedAt}`
  return (
    <Question
      headline={`Skip ${entries}?`}
      cost={[{ strong: `${name} will never handle ${entries}.` }, ' You cannot undo this.']}
      command={['consumers', 'skip', name, `${blockedAt}`]}
      no="Not now"
      yes={`Skip ${entries}`}
      isDangerous
      act={() => post(connection, '/consumers/skip', { name, index: blockedAt })}
      onClose={onClose}
    />
  )
}
