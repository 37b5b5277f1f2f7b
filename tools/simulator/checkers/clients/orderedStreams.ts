import type { Index } from '../../../../lib/protocol/types.ts'
import type { CheckerFactory, Request } from '../observation.ts'

type Put = Extract<Request, { type: 'put' }>

/** Only streams write to this key. */
const KEY = 'stream'

/** The commands of a stream, with its number in each value. */
export const streamCommands = (stream: number, count: number): readonly Put[] =>
  Array.from({ length: count }, (_, i) => ({ type: 'put', key: KEY, value: `${stream}.${i}` }))

export const isStreamCommand = ({ key }: Request): boolean => key === KEY

/** The commands of a stream are applied in order, without gaps or repetitions. */
export const orderedStreams: CheckerFactory = (violate) => {
  const next = new Map<string, number>()
  let last: Index = 0
  return {
    name: 'ordered streams',
    observe: (seen) => {
      if (seen.type !== 'step') return
      for (const outcome of seen.step.applied.flatMap(({ results }) => results)) {
        const { index, command } = outcome as { readonly index: Index; readonly command: Request }
        // Other servers, and later incarnations, apply the same entries again.
        if (index <= last) continue
        last = index
        if (!isStreamCommand(command)) continue
        const [stream, number] = (command as Put).value.split('.')
        const expected = next.get(stream!) ?? 0
        if (Number(number) !== expected) {
          violate(
            `stream ${stream} has command ${number} applied at ${index}, expected command ${expected}`,
          )
        }
        next.set(stream!, Number(number) + 1)
      }
    },
  }
}
