import { useState } from 'preact/hooks'
import type { DueSeal } from 'rxraft'
import type { PageProps } from '../types.ts'
import { Words } from '../Words.tsx'
import { canCommit } from './afterwards.ts'
import { Question } from './Question.tsx'
import { post } from './requests.ts'

const isManual = (seal: DueSeal): boolean => !seal.isAutomatic && seal.waitsFor.length === 0

/** The seal that this cluster lacks. Admins can make it while the level is held. */
export function Seal({ view, visitor, connection }: PageProps) {
  const seal = view.level?.seal
  // An open question keeps its level, also if a deploy brings a higher one.
  const [asked, ask] = useState<DueSeal | undefined>(undefined)
  return (
    <>
      {seal && (
        <div class="buttons due">
          <p>
            <Words of={seal.text} />
          </p>
          {visitor.role === 'admin' && canCommit(view) && isManual(seal) && (
            <button class="button" onClick={() => ask(seal)}>
              Seal
            </button>
          )}
        </div>
      )}
      {asked && (
        <Question
          headline={`Seal the cluster at level ${asked.level}?`}
          cost={[
            { strong: `rxraft ${asked.keepsOut} and earlier can never run in it again.` },
            ' A seal cannot be undone.',
          ]}
          command={['seal', '--to', `${asked.level}`]}
          no="Not now"
          yes={`Seal at level ${asked.level}`}
          isDangerous
          act={() => post(connection, '/seal', { level: asked.level })}
          onClose={() => ask(undefined)}
        />
      )}
    </>
  )
}
