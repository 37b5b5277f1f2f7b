import { noop } from 'rxjs'
import { backupsIn } from 'rxraft/archive'
import { expect } from 'vitest'
import { answerOf, archiving, refuse } from '../../../extensions/archive/support.ts'
import type { Remedy } from '../remedy.ts'

export const archives: Remedy[] = [
  {
    title: 'backups go on by themselves once their target works again',
    advice: { 'notice archive-failed': ['the disk is full', 'Remove the cause'] },
    async follow() {
      const s = await archiving('a')
      s.shelf.before = (call) => call === 'put' && refuse('the disk is full')
      await s.apply('a', 5)
      await s.logs('a', 'archive-failed')
      s.shelf.before = noop
      await s.logs('a', 'archive-resumed')
      expect(await answerOf((await backupsIn(s.shelf)).at(-1)!)).toBe(5)
    },
  },
  {
    title: 'backups go on without the right to delete, and old ones go once it is given',
    advice: { 'notice archive-not-pruned': 'Allow deletes' },
    async follow() {
      const s = await archiving('a', { keepFor: 2_000 })
      s.shelf.before = (call) => call === 'delete' && refuse('access denied')
      for (let i = 0; i < 4; i++) await s.apply('a').then(() => s.next())
      await s.logs('a', 'archive-not-pruned')
      expect(s.shelf.objects.size).toBe(5)
      s.shelf.before = noop
      await s.until(() => s.shelf.objects.size === 1)
    },
  },
]
