import type { Growth } from 'rxraft/internal'
import { coordinationMachine } from './coordination.ts'
import { KEY_BYTES, RECORD_BYTES } from './memorySize.ts'
import type { Store } from './state.ts'
import type { Command } from './types.ts'

const ofCoordination = (coordinationMachine as unknown as { growth: Growth }).growth

/** Lets the node's gate pass only as many puts as fit between two measurements of memory. */
export const growth: Growth<Store, Command> = {
  addedBy,
  // The store is all that its process holds, so a refusal always helps.
  heldIn: () => Infinity,
}

function addedBy(state: Store, command: Command): number {
  switch (command[0]) {
    case 'put':
      return KEY_BYTES + command[1].length + command[2].length
    case 'once':
      return command[3][0] === 'put' ? RECORD_BYTES + addedBy(state, command[3]) : 0
    case 'coordination':
      return ofCoordination.addedBy(state.coordination ?? coordinationMachine.initial, command[1])
    case 'delete':
    case 'time':
      return 0
  }
}
