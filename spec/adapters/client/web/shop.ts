import { combine, defineMachine } from 'rxraft'
import { coordination } from 'rxraft/coordination'

const app = defineMachine({
  initial: { count: 0, visits: 0 },
  commands: {
    append: (state, _: { number: number }) => [
      { ...state, count: state.count + 1 },
      state.count + 1,
    ],
    visit: (state) => [{ ...state, visits: state.visits + 1 }, state.visits + 1],
  },
  queries: {
    count: ({ count }) => count,
    text: (_, { bytes }: { bytes: number }) => 'x'.repeat(bytes),
  },
})

/** The machine of `Traffic`. */
export const shop = combine({ app, ...coordination }, { main: 'app' })
