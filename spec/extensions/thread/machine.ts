import { combine, defineMachine } from 'rxraft'
import { coordination } from 'rxraft/coordination'

export class Refused extends Error {
  readonly reasons = ['no']
}

const list = defineMachine({
  initial: [] as readonly unknown[],
  commands: {
    add: (items, { item }: { item: unknown }) => [[...items, item], items.length + 1],
    /** Has a result of this size, and leaves the state alone. */
    echo: (items, { bytes }: { bytes: number }) => [items, 'x'.repeat(bytes)],
    unfit: (items) => [items, { kept: 1, lost: () => undefined }],
    refuse: (): [never[], null] => {
      throw new Refused('not today')
    },
  },
  queries: {
    items: (items) => items,
    function: () => () => undefined,
  },
})

export const machine = combine({ app: list, ...coordination }, { main: 'app' })

export const add = (item: unknown) => ({ type: 'add', item }) as const
export const ITEMS = { type: 'items' } as const
