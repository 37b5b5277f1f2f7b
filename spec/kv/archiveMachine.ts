// The module of an application, for `--machine`.
import { combine } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { ledger } from '../extensions/archive/ledger.ts'

export const machine = combine({ books: ledger, ...coordination })
