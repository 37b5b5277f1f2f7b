import { NotReplicable } from '../../../../lib/codec/errors.ts'
import type { Key } from './members.ts'

/** Where a part stands. */
export interface Place {
  readonly parent?: Place
  readonly key: Key
  readonly depth: number
  /** Whether JSON would leave it out. Such a part may lead anywhere, as to a socket, so only its use can fail. */
  readonly isHidden: boolean
  /** The getters on the way to it. Each may return a new object with the same getters. */
  readonly getters: number
}

export const inside = (parent: Place, key: Key, isHidden = false): Place => ({
  parent,
  key,
  depth: parent.depth + 1,
  isHidden: isHidden || parent.isHidden,
  getters: parent.getters,
})

/** It leaves indexes out, because the objects of a list share their class, and so its errors. */
export function pathOf(place: Place): string {
  let path = ''
  for (let at = place; ; at = at.parent) {
    const { key } = at
    if (at.parent === undefined) return String(key) + path
    if (typeof key === 'symbol') path = `[${String(key)}]${path}`
    else if (!/^\d+$/.test(key)) path = `.${key}${path}`
  }
}

export function refuse(place: Place, what: string): never {
  throw new NotReplicable(pathOf(place), `${what} cannot leave its thread: use plain data`)
}
