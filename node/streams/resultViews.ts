import { rewound, withItems } from '../../lib/results/iterators.ts'
import { copyState } from '../../lib/support/copyState.ts'
import type { View } from '../machines/driver.ts'

/** A result of a query that any number of subscribers can read. */
export interface ResultView extends View {
  readonly hasIterators: boolean
}

export function resultView({ index, state }: View): ResultView {
  const result = withItems(state)
  return { index, state: result, hasIterators: !Object.is(result, state) }
}

/** The boundary copies all of a result but its iterators, which copy each item that they give. */
export const ownResult = ({ state, hasIterators }: ResultView): unknown =>
  hasIterators ? rewound(state, copyState) : state
