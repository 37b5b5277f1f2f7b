import { sqlite } from 'rxraft/machine/sqlite'
import * as notes from './notes.js'

export const machine = sqlite('machine.db', notes)
