import { useState } from 'preact/hooks'
import type { PageProps } from '../types.ts'
import { canCommit } from './afterwards.ts'
import { Question } from './Question.tsx'
import { post } from './requests.ts'

/** A version of the machine that the servers have, and that is not in force yet. Admins can switch to it. */
export function Upgrade({ view, visitor, connection }: PageProps) {
  const { upgrade } = view
  // An open question keeps its version, also if a deploy brings a higher one.
  const [version, ask] = useState<number | undefined>(undefined)
  return (
    <>
      {upgrade && (
        <div class="buttons due">
          <p>{`The servers have version ${upgrade.to} of the machine. Version ${upgrade.from} is in force.`}</p>
          {visitor.role === 'admin' && canCommit(view) && (
            <button class="button" onClick={() => ask(upgrade.to)}>
              Upgrade
            </button>
          )}
        </div>
      )}
      {version && (
        <Question
          headline={`Upgrade to version ${version}?`}
          cost={[
            { strong: 'Older code cannot run afterwards.' },
            ' Writes wait while the servers change their state.',
          ]}
          command={['upgrade', '--to', `${version}`]}
          no="Not now"
          yes={`Upgrade to version ${version}`}
          act={() => post(connection, '/upgrade', { version })}
          onClose={() => ask(undefined)}
        />
      )}
    </>
  )
}
