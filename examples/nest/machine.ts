import { combine, defineMachine } from 'rxraft'
import { coordination } from 'rxraft/coordination'

const visits = defineMachine({
  initial: 0,
  commands: { visit: (sum) => [sum + 1, sum + 1] },
  queries: { sum: (sum) => sum },
})

/** The state that all replicas share: that of the application, and that of its schedules. */
export const machine = combine({ visits, ...coordination }, { main: 'visits' })
