import type { Edit } from '../edit.ts'
import { COMMAND_EDITS } from './commands.ts'
import { FIELD_EDITS } from './fields.ts'
import { HOOK_EDITS } from './hooks.ts'
import { JOB_EDITS } from './jobs.ts'
import { MIGRATION_EDITS } from './migrations.ts'
import { PART_EDITS } from './parts.ts'
import { TABLE_EDITS } from './tables.ts'

/** In the order of the table in docs/reference/deploy-checks.md. */
export const EDITS: readonly Edit[] = [
  ...COMMAND_EDITS,
  ...FIELD_EDITS,
  ...TABLE_EDITS,
  ...MIGRATION_EDITS,
  ...HOOK_EDITS,
  ...PART_EDITS,
  ...JOB_EDITS,
]
