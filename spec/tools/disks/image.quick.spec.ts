import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { CRASHES, DiskModel, type Crash } from '../../../tools/disks/image.ts'
import type { Call, CallName } from '../../../tools/disks/journal.ts'

const call = (name: CallName, more: Partial<Call>): Call => ({
  ...{ type: 'call', name, site: '', thread: 'main', path: 'own', to: '', fd: 0, result: 0 },
  ...{ offset: 0, truncates: 0, isDurable: 0, hex: '', ...more },
})

const write = (text: string, more?: Partial<Call>): Call =>
  call('write', { fd: 3, result: text.length, hex: Buffer.from(text).toString('hex'), ...more })

const open = call('open', { path: 'own/a', result: 3 })
const draft = [call('create', { path: 'own/b', result: 3 }), write('new')]
const sync = call('sync', { fd: 3 })
const rename = call('rename', { path: 'own/b', to: 'own/a' })
const syncDirectory = [call('open', { result: 4 }), call('sync', { fd: 4 })]

// The files after a kill, after a power cut, and after one that keeps the names.
it.each<[string, Call[], string[]]>([
  ['a write', [open, write('x')], ['a=xld', 'a=old', 'a=old']],
  ['a failed sync', [open, write('x'), { ...sync, result: -1 }], ['a=xld', 'a=old', 'a=old']],
  [
    'a durable write behind a plain one',
    [open, write('x'), write('y', { offset: 2, isDurable: 1 })],
    ['a=xly', 'a=oly', 'a=oly'],
  ],
  ['an open that empties', [{ ...open, truncates: 1 }], ['a=', 'a=old', 'a=old']],
  ['a removal', [call('remove', { path: 'own/a' })], ['', 'a=old', '']],
  ['a synced new file', [...draft, sync], ['a=old b=new', 'a=old', 'a=old b=new']],
  [
    'a rename without the sync of its directory',
    [...draft, sync, rename],
    ['a=new', 'a=old', 'a=new'],
  ],
  [
    'a rename without the sync of its file',
    [...draft, rename, ...syncDirectory],
    ['a=new', 'a=', 'a='],
  ],
  ['a rename with both', [...draft, sync, rename, ...syncDirectory], ['a=new', 'a=new', 'a=new']],
])('each crash leaves what it should of %s', (_, journal, expected) => {
  const folder = mkdtempSync(`${tmpdir()}/rxraft-image-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(`${folder}/own`)
  writeFileSync(`${folder}/own/a`, 'old')
  const model = new DiskModel(folder).replay(journal)
  const filesAfter = (crash: Crash): string =>
    model
      .image('own', crash)
      .flatMap(([path, bytes]) => (bytes ? `${path.slice(4)}=${bytes.toString()}` : []))
      .join(' ')
  expect((Object.keys(CRASHES) as Crash[]).map(filesAfter)).toEqual(expected)
})
