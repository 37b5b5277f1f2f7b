import { cellsMatching } from '../../../deploys/cells.ts'
import { describeCells } from '../../../deploys/describeCells.ts'

// The cells of the table of edits that the mutants of a database's start must fail.
describeCells(
  ['changes what a command writes', 'changes what fingerprint returns'].flatMap((edit) =>
    cellsMatching(`${edit} | SQLite | young | same disks`),
  ),
)
