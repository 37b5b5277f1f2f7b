import { cellsMatching } from './cells.ts'
import { describeCells } from './describeCells.ts'

describeCells(cellsMatching(process.env['DEPLOYS'] ?? ''))
