import type { Correction, DueSeal } from 'rxraft'
import type { LevelView, Sentence } from '../view.ts'
import { formatList } from './format.ts'
import type { Situation } from './members.ts'

/** `undefined` if no server that answers reports a level. */
export function levelViewOf({ members, source }: Situation): LevelView | undefined {
  const known = members
    .filter(({ isAnswering, history }) => isAnswering && history.facts.isCaughtUp)
    .map(({ history }) => history)
    .filter(({ facts }) => typeof facts.level === 'number')
    .sort((a, b) => Number(b === source) - Number(a === source))
  if (known.length === 0) return undefined
  const level = Math.max(...known.map(({ facts }) => facts.level!))
  // Only a server that coordinates knows of schedules.
  const seal = known.find(({ facts }) => facts.level === level && facts.seal)?.facts.seal
  return { level, seal: seal ? { ...seal, text: describe(seal) } : undefined }
}

function describe({ level, isAutomatic, corrections, keepsOut, waitsFor }: DueSeal): Sentence {
  const [who, run] = [formatList(waitsFor), waitsFor.length === 1 ? 'runs' : 'run']
  const gain: Sentence = isAutomatic
    ? [
        { strong: `The cluster moves to level ${level} by itself,` },
        ' once all members have that level.',
      ]
    : [
        { strong: `A seal at level ${level} would bring corrections:` },
        ` ${formatCorrections(corrections)}.`,
      ]
  return [
    ...gain,
    ` ${isAutomatic ? 'That' : 'It'} ends the way back to rxraft ${keepsOut}.`,
    ...(waitsFor.length === 0
      ? []
      : [
          ' ',
          { strong: `It must wait for ${who},` },
          ` which ${run} an older release, or not at all.`,
        ]),
  ]
}

export const formatCorrections = (corrections: readonly Correction[]): string =>
  corrections.map(({ text }) => text).join('; ')
