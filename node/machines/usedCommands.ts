import { defer, map, type OperatorFunction } from 'rxjs'
import type { AppliedBatch, Event } from '../../lib/protocol/events.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Index } from '../../lib/protocol/types.ts'
import type { Applied } from '../../lib/types/node.ts'
import type { Effect } from '../../operators/engine/engine.ts'
import { typeOf } from '../../lib/support/commandRules.ts'

/** A plain part may have any `type`, such as an id. */
const [MAX_KINDS, MAX_NAME, MAX_DEPTH] = [256, 256, 8]

/**
 * Adds to each manifest the kinds of commands that this server has applied, and its log still has. A server that lacks one
 * may replay none of them, but the others would refuse such calls as soon as it is ready.
 */
export const withUsedCommands =
  (apply: OperatorFunction<Step, Event>): Effect =>
  (steps) =>
    defer(() => {
      const used = new UsedCommands()
      const onEvent = (event: Event): Event => {
        const { state } = steps.latest
        if (event.type === 'applied' && state.config.machine?.commands) used.add(event.batches)
        if (event.type !== 'checked') return event
        return { ...event, manifest: { ...event.manifest, used: used.after(state.log.base.index) } }
      }
      return steps.about('all').pipe(apply, map(onEvent))
    })

interface Use {
  readonly kind: unknown
  index: Index
}

class UsedCommands {
  readonly #uses: Use[] = []
  readonly #byPartAndType = new Map<unknown, Map<unknown, Use>>()

  add(batches: readonly AppliedBatch[]): void {
    for (const { results } of batches) {
      for (const applied of results as readonly Applied<unknown, unknown>[])
        if (applied.ok) this.#note(applied.command, applied.index)
    }
  }

  #note(command: unknown, index: Index): void {
    const part = Array.isArray(command) ? nameIn(command[0]) : undefined
    const type = nameIn(typeOf(part === undefined ? command : (command as unknown[])[1]))
    const known = this.#byPartAndType.get(part)?.get(type)
    if (known !== undefined) return void (known.index = index)
    if (this.#uses.length === MAX_KINDS) return
    const use = { kind: kindOf(command), index }
    this.#uses.push(use)
    const types = this.#byPartAndType.get(part) ?? new Map<unknown, Use>()
    this.#byPartAndType.set(part, types.set(type, use))
  }

  after(index: Index): readonly unknown[] {
    return this.#uses.filter((use) => use.index > index).map(({ kind }) => kind)
  }
}

const nameIn = (value: unknown): string | undefined =>
  typeof value === 'string' && value.length <= MAX_NAME ? value : undefined

/** The command without its fields, such as `['shop', { type: 'book' }]`. */
function kindOf(command: unknown, depth = 0): unknown {
  const part = Array.isArray(command) && depth < MAX_DEPTH ? nameIn(command[0]) : undefined
  if (part === undefined) return { type: nameIn(typeOf(command)) }
  return [part, kindOf((command as unknown[])[1], depth + 1)]
}
