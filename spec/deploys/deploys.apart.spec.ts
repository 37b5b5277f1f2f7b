import { cellsMatching, SAMPLE, thinOut } from './cells.ts'
import { describeCells } from './describeCells.ts'

// Each restart of libsql collects garbage, which takes long in the heap of a shared process.
// DEPLOYS='adds an index | table part | snapshots | new disks' runs one cell, and DEPLOYS='| SQLite | | lone' many.
const pattern = process.env['DEPLOYS']

if (pattern === undefined) describeCells(thinOut(SAMPLE), 9)
else describeCells(cellsMatching(pattern))
